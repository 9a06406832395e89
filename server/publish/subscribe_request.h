#pragma once

#include "absl/status/status.h"
#include "kvorum/v1/stream.pb.h"
#include "server/publish/publisher_config.h"

namespace kvorum::publish {

// Checks that `request` is valid and addressed to this cluster. SubscriptionFilter::Parse checks
// its filter.
absl::Status CheckSubscribeRequest(const v1::SubscribeRequest& request,
                                   const PublisherConfig& config);

}  // namespace kvorum::publish
