#pragma once

#include <ostream>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// Returns the topic with its first `limit` partitions.
Result<v1::GetTopicResponse> ReadTopic(const CommandContext& context, const v1::TopicRef& topic,
                                       int limit);

// Returns the partitions of an exclusive topic with their owners. It has columns for loads and
// standbys only if there are any.
Table OwnerTable(const v1::GetTopicResponse& topic);

// Prints the nodes, the hottest partitions and the recent moves, each after an empty line.
void PrintPlacement(const v1::TopicPlacement& placement, std::ostream& out);

}  // namespace kvorum::client::cli
