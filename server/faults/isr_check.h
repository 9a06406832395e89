#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "kvorum/v1/stream.pb.h"
#include "kvorum/v1/topic.pb.h"
#include "server/faults/scorecard.h"

namespace kvorum::faults {

// Compares a broker's AlterPartition calls with the partitions that its streams delivered. Owned by
// BrokerCheck and guarded by FaultState::mutex.
class IsrCheck {
 public:
  explicit IsrCheck(Scorecard& card) : card_(card) {}

  void OnDelivered(const v1::MetadataUpdate& update);
  // Returns false if the call must fail without reaching a controller.
  bool OnProposed(const v1::AlterPartitionRequest& request);
  void OnChanged() { card_.Pass(Point::kIsr); }
  // `problem` names a partition whose ISR the broker has left incomplete.
  void OnNeglected(const std::string& problem) { card_.Fail(Point::kIsr, problem); }

  void BlockChanges(bool is_blocked);
  bool has_blocked_change() const { return has_blocked_change_; }

 private:
  struct Isr {
    int32_t partition_epoch = 0;
    std::vector<int32_t> members;
  };

  template <typename Record>
  void NotePartition(const Record& record);
  void CheckMembers(const v1::AlterPartitionRequest::Item& item);

  Scorecard& card_;
  std::map<std::string, std::map<int32_t, Isr>> topics_;  // by the id's bytes and the partition
  bool is_blocked_ = false;
  bool has_blocked_change_ = false;
};

}  // namespace kvorum::faults
