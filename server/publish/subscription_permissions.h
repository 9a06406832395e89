#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "kvorum/v1/stream.pb.h"
#include "server/commands/access/authorization.h"
#include "server/publish/subscription_filter.h"

namespace kvorum::publish {

// Returns the filter to apply for a subscriber, or null if it receives everything. A caller that
// may act as the broker it names (or as any broker, if it names none) can see everything. Other
// callers need permission for all entities of a kind that the filter can match. If the request
// lists a kind that the caller may not see, the result is PERMISSION_DENIED. If it lists no kinds,
// the filter is narrowed to the permitted ones. Only brokers receive SCRAM credentials and configs
// that can be secret.
absl::StatusOr<std::shared_ptr<const SubscriptionFilter>> FilterFor(
    const AccessPolicy& policy, const AuthorizationContext& grounds, const CallerPtr& caller,
    const v1::SubscribeRequest& request);

}  // namespace kvorum::publish
