#pragma once

#include "kvorum/v1/topic.pb.h"
#include "server/metadata/claims/node_reports.h"

namespace kvorum {

// Describes how an exclusive topic is spread over its nodes. `reports` is empty on a follower.
v1::TopicPlacement DescribePlacement(const MetadataImage& image, const NodeReports& reports,
                                     const Topic& topic);

}  // namespace kvorum
