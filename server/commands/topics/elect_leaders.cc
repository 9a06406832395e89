#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/common/item_status.h"
#include "server/commands/partitions/named_partition.h"
#include "server/commands/partitions/partition_change.h"
#include "server/commands/partitions/partition_info.h"
#include "server/commands/topics/topics_commands.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum {
namespace {

using ElectionItem = v1::ElectLeadersRequest::Item;
using Result = v1::ElectLeadersResponse::Result;

constexpr int32_t kWholeTopic = INT32_MIN;  // in the place of an index: before all of them

// How often a request names partitions, and topics as a whole.
using Mentions = std::map<PartitionKey, int>;

Mentions CountMentions(const TopicsImage& topics, const v1::ElectLeadersRequest& request) {
  Mentions mentions;
  for (const ElectionItem& item : request.topics()) {
    const absl::StatusOr<const Topic*> topic = ResolveTopic(topics, item.topic());
    if (!topic.ok()) {
      continue;
    }
    if (item.partition_indexes().empty()) {
      ++mentions[{(*topic)->id, kWholeTopic}];
    }
    for (const int32_t index : item.partition_indexes()) {
      ++mentions[{(*topic)->id, index}];
    }
  }
  return mentions;
}

// INVALID_REQUEST if `key` is named more than once, also as a part of its topic or by its parts.
absl::Status CheckNamedOnce(const Mentions& mentions, const PartitionKey& key) {
  const auto whole = mentions.find({key.topic_id, kWholeTopic});
  const auto next = mentions.upper_bound({key.topic_id, kWholeTopic});
  const bool has_parts = next != mentions.end() && next->first.topic_id == key.topic_id;
  const bool is_repeated =
      mentions.at(key) > 1 || (whole != mentions.end() && (key.index != kWholeTopic || has_parts));
  return is_repeated
             ? MakeError(ErrorReason::INVALID_REQUEST,
                         fmt::format("topic {} is named more than once in the request, as a whole "
                                     "or with the same partition; name each once",
                                     key.topic_id))
             : absl::OkStatus();
}

// One request under way.
struct Elections {
  const MetadataImage& image;
  Election election;
  Mentions mentions;
  int64_t looked_at = 0;
  CommandResult<v1::ElectLeadersResponse> result;
};

absl::Status ValidateElection(const v1::ElectLeadersRequest& request) {
  if (request.election_type() != v1::ELECTION_TYPE_PREFERRED &&
      request.election_type() != v1::ELECTION_TYPE_UNCLEAN) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("the election type is {}; use PREFERRED or UNCLEAN",
                                 static_cast<int>(request.election_type())));
  }
  if (request.topics().empty() || request.topics_size() > kMaxTopicsPerRequest) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("the request names {} topics; name 1 to {}", request.topics_size(),
                                 kMaxTopicsPerRequest));
  }
  return absl::OkStatus();
}

bool IsNeeded(Election election, const Partition& partition) {
  return election == Election::kPreferred ? partition.leader != partition.replicas.front()
                                          : partition.leader == kNoLeader;
}

absl::StatusOr<v1::PartitionInfo> ElectOne(const NamedPartition& named, Elections& elections) {
  if (!IsNeeded(elections.election, named.partition)) {
    return RefusePartition(
        ErrorReason::ELECTION_NOT_NEEDED, named,
        fmt::format("broker {} leads it already; nothing to do", named.partition.leader));
  }
  PartitionTarget target(named.partition);
  target.election = elections.election;
  const ActiveBrokers active{.image = elections.image};
  auto record = ChangePartition(named.now(), target, active);
  if (!record.has_value()) {
    if (elections.election == Election::kPreferred) {
      return RefusePartition(
          ErrorReason::PREFERRED_LEADER_NOT_AVAILABLE, named,
          fmt::format("broker {} is not active, not in sync or drained; bring it back first",
                      named.partition.replicas.front()));
    }
    return RefusePartition(ErrorReason::ELIGIBLE_LEADERS_NOT_AVAILABLE, named,
                           "none of its replicas is on an active broker; start one");
  }
  const Partition after = Changed(named.partition, record->partition_change());
  elections.result.records.push_back(*std::move(record));
  return ToPartitionInfo(named.key.index, after);
}

Result& AddResult(const Topic& topic, int32_t index, const absl::Status& status,
                  Elections& elections) {
  Result& result = *elections.result.response.add_results();
  result.set_topic_name(*topic.name);
  result.set_topic_id(topic.id.ToString());
  result.set_partition_index(index);
  *result.mutable_status() = ToItemStatus(status);
  return result;
}

absl::Status CountLookedAt(int64_t count, Elections& elections) {
  elections.looked_at += count;
  if (elections.looked_at > kMaxPartitionsPerRequest) {
    return MakeError(ErrorReason::POLICY_VIOLATION,
                     fmt::format("the request names more than {} partitions, those of topics named "
                                 "as a whole included; split the request",
                                 kMaxPartitionsPerRequest));
  }
  return absl::OkStatus();
}

void ElectNamed(const NamedPartition& named, Elections& elections) {
  absl::StatusOr<v1::PartitionInfo> info = ElectOne(named, elections);
  Result& result = AddResult(named.topic, named.key.index, info.status(), elections);
  if (info.ok()) {
    *result.mutable_partition() = *std::move(info);
  }
}

// A topic as a whole: those of its partitions that need it.
absl::Status ElectTopic(const Topic& topic, Elections& elections) {
  KVORUM_RETURN_IF_ERROR(CountLookedAt(topic.partition_count(), elections));
  for (const auto& [index, partition] : topic.partitions) {
    if (IsNeeded(elections.election, partition)) {
      ElectNamed({{topic.id, index}, partition, topic}, elections);
    }
  }
  return absl::OkStatus();
}

absl::Status ElectItem(const ElectionItem& item, Elections& elections) {
  const TopicsImage& topics = elections.image.topics();
  absl::StatusOr<const Topic*> topic = ResolveTopic(topics, item.topic());
  if (!topic.ok()) {
    Result& result = *elections.result.response.add_results();
    result.set_topic_name(item.topic().name());
    result.set_topic_id(item.topic().topic_id());
    result.set_partition_index(-1);
    *result.mutable_status() = ToItemStatus(topic.status());
    return absl::OkStatus();
  }
  if (item.partition_indexes().empty()) {
    const absl::Status once = CheckNamedOnce(elections.mentions, {(*topic)->id, kWholeTopic});
    if (!once.ok()) {
      AddResult(**topic, -1, once, elections);
      return absl::OkStatus();
    }
    return ElectTopic(**topic, elections);
  }
  KVORUM_RETURN_IF_ERROR(CountLookedAt(item.partition_indexes_size(), elections));
  for (const int32_t index : item.partition_indexes()) {
    const absl::StatusOr<NamedPartition> named = FindPartition(topics, item.topic(), index);
    absl::Status status = named.status();
    status.Update(CheckNamedOnce(elections.mentions, {(*topic)->id, index}));
    if (status.ok()) {
      ElectNamed(*named, elections);
    } else {
      AddResult(**topic, index, status, elections);
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<CommandResult<v1::ElectLeadersResponse>> Execute(
    const CommandContext& context, const v1::ElectLeadersRequest& request) {
  KVORUM_RETURN_IF_ERROR(ValidateElection(request));
  const Election election = request.election_type() == v1::ELECTION_TYPE_PREFERRED
                                ? Election::kPreferred
                                : Election::kUnclean;
  Elections elections{.image = context.image,
                      .election = election,
                      .mentions = CountMentions(context.image.topics(), request),
                      .result = {}};
  for (const ElectionItem& item : request.topics()) {
    KVORUM_RETURN_IF_ERROR(ElectItem(item, elections));
  }
  elections.result.is_atomic = false;  // each election stands for itself
  return std::move(elections.result);
}

}  // namespace kvorum
