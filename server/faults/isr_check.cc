#include "server/faults/isr_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "server/metadata/topics/topic_names.h"

namespace kvorum::faults {

template <typename Record>
void IsrCheck::NotePartition(const Record& record) {
  topics_[record.topic_id()][record.partition_index()] = {
      record.partition_epoch(), {record.isr().begin(), record.isr().end()}};
}

void IsrCheck::OnDelivered(const v1::MetadataUpdate& update) {
  for (const v1::MetadataRecord& record :
       update.has_commit() ? update.commit().records() : update.snapshot_chunk().records()) {
    if (record.has_partition()) {
      NotePartition(record.partition());
    } else if (record.has_partition_change()) {
      NotePartition(record.partition_change());
    } else if (record.has_remove_topic()) {
      topics_.erase(record.remove_topic().topic_id());
    }
  }
}

bool IsrCheck::OnProposed(const v1::AlterPartitionRequest& request) {
  for (const v1::AlterPartitionRequest::Item& item : request.partitions()) {
    CheckMembers(item);
  }
  has_blocked_change_ |= is_blocked_;
  return !is_blocked_;
}

void IsrCheck::CheckMembers(const v1::AlterPartitionRequest::Item& item) {
  const std::optional<Uuid> id = ParseTopicId(item.topic_id());
  const auto topic = id.has_value() ? topics_.find(id->ToBytes()) : topics_.end();
  if (topic == topics_.end()) {
    return;
  }
  const auto isr = topic->second.find(item.partition_index());
  if (isr == topic->second.end() || isr->second.partition_epoch != item.partition_epoch()) {
    return;  // the broker started from an ISR that is no longer known
  }
  for (const v1::IsrMember& member : item.new_isr()) {
    if (std::ranges::contains(isr->second.members, member.broker_id())) {
      continue;
    }
    if (member.broker_epoch() == -1) {
      card_.Fail(Point::kMemberEpochs,
                 fmt::format("added broker {} to an ISR with broker_epoch -1", member.broker_id()));
    }
    card_.Pass(Point::kMemberEpochs);
  }
}

void IsrCheck::BlockChanges(bool is_blocked) {
  is_blocked_ = is_blocked;
  has_blocked_change_ = false;
}

}  // namespace kvorum::faults
