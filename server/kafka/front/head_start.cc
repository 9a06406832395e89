#include "server/kafka/front/head_start.h"

#include <optional>
#include <utility>

#include "server/metadata/record_codec.h"

namespace kvorum::kafka {
namespace {

// Returns the brokers that should get the commit late, or nullopt if it raises no leader epoch.
std::optional<std::set<BrokerId>> FollowersToDelay(const publish::CommittedUpdate& update) {
  if (update.payload == nullptr) {
    return std::nullopt;
  }
  if (update.payload->size() > HeadStart::kMaxCommitBytes) {
    return std::set<BrokerId>();
  }
  std::set<BrokerId> leaders;
  std::set<BrokerId> followers;
  bool keeps_former_leader = false;
  // The node has applied this batch, so it is valid.
  VisitRecords(*update.payload, [&](const v1::MetadataRecord& record) {
    const v1::PartitionChangeRecord& change = record.partition_change();
    if (change.leader_epoch_raised()) {
      leaders.emplace(change.leader());
      for (const int32_t replica : change.isr()) {
        followers.emplace(replica);
      }
      keeps_former_leader |=
          (change.unchanged_fields() & uint32_t{v1::PartitionChangeRecord::FIELD_ISR}) != 0;
    }
  }).IgnoreError();
  if (leaders.empty()) {
    return std::nullopt;
  }
  // After a preferred election, the former leader is one of the followers. While it was delayed, it
  // would acknowledge acks=1 writes that it must then truncate.
  std::erase_if(followers,
                [&](BrokerId broker) { return keeps_former_leader || leaders.contains(broker); });
  return followers;
}

}  // namespace

void HeadStart::OnCommit(const publish::CommittedUpdate& update, TimePoint now) {
  const bool is_running = now < end_;
  if (!is_running && now < end_ + kPause) {
    return;
  }
  std::optional<std::set<BrokerId>> followers = FollowersToDelay(update);
  if (!followers.has_value()) {
    return;
  }
  if (is_running) {
    end_ = now;  // a delayed broker may gain or lose a leadership in this commit
  } else if (!followers->empty()) {
    followers_ = *std::move(followers);
    end_ = now + kLength;
  }
}

}  // namespace kvorum::kafka
