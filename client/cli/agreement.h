#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/cli.h"
#include "kvorum/v1/cluster.pb.h"

namespace kvorum::client::cli {

// Sends a request to the controller at an endpoint. Returns nullopt if the controller agrees.
using AskEndpoint = std::function<std::optional<CallError>(const std::string& endpoint)>;

// Asks all endpoints in parallel. Returns the first error, with the other errors in its message.
std::optional<CallError> AskAll(const std::vector<std::string>& endpoints, const AskEndpoint& ask);

// Returns true if the controller did not answer. A closing listener cancels its calls, and a call
// to an outdated address from a DNS cache times out.
bool IsUnanswered(const CallError& error);

// Asks the controller at `endpoint` for its identity. If `wait_until` is set, retries until then
// while it is unreachable, for scripts that start together with the controllers.
Result<v1::DescribeNodeResponse> DescribeMember(const CommandContext& context,
                                                const std::string& endpoint,
                                                std::optional<TimePoint> wait_until);

// Waits until `ask` confirms that all members accept the initialization and can reach each other.
// This comes first because initialization cannot be undone, and controllers that cannot connect
// elect no leader. It retries for half of the command's timeout, since DNS names can appear later
// than their hosts.
std::optional<CallError> AwaitAgreement(const CommandContext& context,
                                        const std::vector<std::string>& endpoints,
                                        const AskEndpoint& ask);

// Waits until every voter of a new cluster has fetched from the leader. A majority elects a leader
// while the others still start, but commands such as `kafka enable` need all voters. Prints a
// warning and returns after half of the command's timeout, because the cluster works without them.
void AwaitVoters(const CommandContext& context);

}  // namespace kvorum::client::cli
