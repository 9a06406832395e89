#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "kvorum/v1/stream.pb.h"
#include "server/base/budget.h"
#include "server/publish/committed_state.h"
#include "server/publish/freshness.h"
#include "server/publish/publisher_config.h"
#include "server/publish/starting_point.h"

namespace kvorum::publish {

// Checks that `request` is valid and addressed to this cluster. SubscriptionFilter::Parse checks
// its filter.
absl::Status CheckSubscribeRequest(const v1::SubscribeRequest& request,
                                   const PublisherConfig& config);

// Returns an error if this node is superseded, or is stale and may be superseded for `request`.
absl::Status CheckFreshness(const v1::SubscribeRequest& request, const PublisherConfig& config,
                            const Freshness& freshness, bool is_stale);

// Returns NOT_CONTROLLER, with the leader's address, unless this node is the leader.
absl::Status CheckIsLeader(const CommittedState& state, const PublisherConfig& config);

// Returns what the subscriber has and needs. `filter_id` is that of the request's filter.
ResumeState ResumeStateOf(const v1::SubscribeRequest& request, uint64_t filter_id,
                          const PublisherConfig& config);

// Returns the error for a stream whose linearizable start was not confirmed.
absl::Status UnconfirmedStartError();

// Returns the owner that a stream is charged to. It borrows from `caller` or `address`. A broker
// has a reserve. If `acls` is null, the request's claim to be one is enough.
BudgetOwner OwnerOfStream(const v1::SubscribeRequest& request, const Caller* caller,
                          std::string_view address, const AclsImage* acls);

}  // namespace kvorum::publish
