#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "kvorum/v1/stream.pb.h"
#include "server/metadata/access/authorization.h"
#include "server/publish/subscription_filter.h"

namespace kvorum::publish {

// The filter by which a subscriber is served; null: everything. Who may be the broker that it says
// it is, or some broker if it says none, sees everything. Others need a right over all that each
// kind of things can show them. A kind that is asked for by name is refused (PERMISSION_DENIED);
// without such names, the filter has those kinds that the caller may see. Keys of users and configs
// that may be secrets are for brokers alone.
absl::StatusOr<std::shared_ptr<const SubscriptionFilter>> FilterFor(
    const AccessPolicy& policy, const AuthorizationContext& grounds, const CallerPtr& caller,
    const v1::SubscribeRequest& request);

}  // namespace kvorum::publish
