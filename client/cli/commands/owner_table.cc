#include "client/cli/commands/owner_table.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "client/common/health/data_plane_health.h"

namespace kvorum::client::cli {

Table OwnerTable(const v1::GetTopicResponse& topic) {
  const int64_t now_ms =
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  const auto or_dash = [](const std::string& text) { return text.empty() ? "-" : text; };
  Table table({">PARTITION", "OWNER", "STATE", ">TOKEN", ">LAST-MOVE", "NEXT-OWNER"});
  for (const v1::PartitionInfo& partition : topic.partitions()) {
    const v1::PartitionOwner& owner = partition.owner();
    const bool is_claimed = owner.token() > 0;
    table.Add({CountText(partition.partition_index()), or_dash(owner.name()),
               std::string(health::OwnerStateText(owner.state())),
               is_claimed ? CountText(owner.token()) : "-",
               is_claimed ? AgeText(std::max<int64_t>(now_ms - owner.granted_ms(), 0)) : "-",
               or_dash(owner.next_name())});
  }
  return table;
}

}  // namespace kvorum::client::cli
