#pragma once

#include "client/cli/output.h"
#include "kvorum/v1/topic.pb.h"

namespace kvorum::client::cli {

// Returns the table of an exclusive topic's partitions and their owners.
Table OwnerTable(const v1::GetTopicResponse& topic);

}  // namespace kvorum::client::cli
