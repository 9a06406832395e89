#include "client/cli/commands/owner_table.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <string>

#include "client/common/health/data_plane_health.h"

namespace kvorum::client::cli {
namespace {

// Only the leader knows whether a claimed partition is open, so it is asked if it is reachable.
// `call` then directs the later pages there too.
Result<v1::GetTopicResponse> GetTopicWithStates(const CommandContext& context,
                                                const v1::GetTopicRequest& request,
                                                CallOptions& call) {
  Result<v1::GetTopicResponse> answer = context.client->GetTopic(request, call);
  if (!answer.ok() || !answer->topic().exclusive() || !request.page().page_token().empty()) {
    return answer;
  }
  Result<v1::GetTopicResponse> of_leader = context.client->GetTopic(
      request, {.timeout = std::chrono::seconds(3), .prefers_leader = true});
  call.prefers_leader = of_leader.ok();
  return of_leader.ok() ? of_leader : answer;
}

std::string TextOrDash(const std::string& text) { return text.empty() ? "-" : text; }

std::string AgeTextSince(int64_t time_ms) {
  const int64_t now_ms =
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  return AgeText(now_ms - std::clamp<int64_t>(time_ms, 0, now_ms));
}

std::string LoadRateText(double load) { return fmt::format("{:.{}f}/s", load, load < 10 ? 1 : 0); }

std::string StandbyText(const v1::PartitionOwner& owner) {
  const bool is_preparing = !owner.standby_name().empty() && !owner.is_standby_prepared();
  return TextOrDash(owner.standby_name()) + (is_preparing ? " (preparing)" : "");
}

std::string UseBar(double use, double longest) {
  constexpr double kWidth = 20;
  const double part = use / longest;
  return std::string(part > 0 ? static_cast<size_t>(std::round(std::min(part, 1.0) * kWidth)) : 0,
                     '#');
}

void PrintPlacedNodes(const v1::TopicPlacement& placement, std::ostream& out) {
  out << fmt::format("\nNodes, levelled by {} (100% is an even share):\n",
                     placement.levels_by_load() ? "load" : "partition count");
  const double longest = std::max(1.0, placement.nodes(0).use());
  Table table(
      {"NODE", ">ID", "RACK", ">CAPACITY", ">PARTITIONS", ">STANDBYS", "WITNESS", ">LOAD", "USE"});
  for (const v1::TopicPlacement::Node& node : placement.nodes()) {
    table.Add({node.name(), CountText(node.broker_id()), TextOrDash(node.rack()),
               node.capacity() > 0 ? fmt::format("{}", node.capacity()) : "-",
               CountText(node.partition_count()),
               placement.has_standbys() ? CountText(node.standby_count()) : "-",
               node.has_witness() ? "yes" : "no", LoadRateText(node.load()),
               fmt::format("{:3.0f}% {}", 100 * node.use(), UseBar(node.use(), longest))});
  }
  table.Print(out);
  if (placement.node_count() > placement.nodes_size()) {
    out << fmt::format("and {} more\n", placement.node_count() - placement.nodes_size());
  }
}

}  // namespace

Result<v1::GetTopicResponse> ReadTopic(const CommandContext& context, const v1::TopicRef& topic,
                                       int limit) {
  CallOptions call;
  return CollectPages<v1::GetTopicResponse>(
      limit,
      [&](const v1::PageRequest& page) {
        v1::GetTopicRequest request;
        *request.mutable_topic() = topic;
        *request.mutable_page() = page;
        return GetTopicWithStates(context, request, call);
      },
      [](v1::GetTopicResponse& all, const v1::GetTopicResponse& page) {
        *all.mutable_topic() = page.topic();
        if (page.has_placement()) {
          *all.mutable_placement() = page.placement();
        }
        all.mutable_partitions()->MergeFrom(page.partitions());
        return all.partitions_size();
      });
}

Table OwnerTable(const v1::GetTopicResponse& topic) {
  const bool has_loads = std::ranges::any_of(
      topic.partitions(), [](const v1::PartitionInfo& info) { return info.owner().load() > 0; });
  const auto with_optional = [&](std::vector<std::string> cells, const std::string& load,
                                 const std::string& standby) {
    if (has_loads) {
      cells.push_back(load);
    }
    if (topic.placement().has_standbys()) {
      cells.push_back(standby);
    }
    return cells;
  };
  Table table(with_optional({">PARTITION", "OWNER", "STATE", ">TOKEN", ">LAST-MOVE", "NEXT-OWNER"},
                            ">LOAD", "STANDBY"));
  for (const v1::PartitionInfo& partition : topic.partitions()) {
    const v1::PartitionOwner& owner = partition.owner();
    const bool is_claimed = owner.token() > 0;
    table.Add(with_optional(
        {CountText(partition.partition_index()), TextOrDash(owner.name()),
         std::string(health::OwnerStateText(owner.state())),
         is_claimed ? CountText(owner.token()) : "-",
         is_claimed ? AgeTextSince(owner.granted_ms()) : "-", TextOrDash(owner.next_name())},
        owner.has_load() ? LoadRateText(owner.load()) : "-", StandbyText(owner)));
  }
  return table;
}

void PrintPlacement(const v1::TopicPlacement& placement, std::ostream& out) {
  if (!placement.nodes().empty()) {
    PrintPlacedNodes(placement, out);
  }
  if (!placement.hottest().empty()) {
    out << "\nHottest partitions:\n";
    Table table({">PARTITION", ">LOAD", "OWNER"});
    for (const v1::TopicPlacement::HotPartition& hot : placement.hottest()) {
      table.Add({CountText(hot.partition_index()), LoadRateText(hot.load()),
                 TextOrDash(hot.node_name())});
    }
    table.Print(out);
  }
  if (!placement.moves().empty()) {
    out << "\nRecent moves:\n";
    Table table({">AGE", ">PARTITION", "FROM", "TO", "CAUSE"});
    for (const v1::TopicPlacement::Move& move : placement.moves()) {
      table.Add({AgeTextSince(move.time_ms()), CountText(move.partition_index()),
                 TextOrDash(move.from_name()), TextOrDash(move.to_name()), move.cause()});
    }
    table.Print(out);
  }
}

}  // namespace kvorum::client::cli
