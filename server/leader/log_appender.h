#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/common.pb.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/commands/kafka/history_guard.h"
#include "server/metadata/metadata_level.h"

namespace kvorum::controller {

// The space that the voters have for data, in bytes.
struct Room {
  int64_t memory_capacity = 0;  // of the voter with the least; 0 if it is unknown
  // The bytes that a majority's disks can take before growth is refused. Set while they are low.
  int64_t spare_disk = std::numeric_limits<int64_t>::max();
  int64_t disk_size = 0;  // of this node
};

// The active controller's interface to the Raft log, provided by the node. Loop thread only.
class LogAppender {
 public:
  virtual ~LogAppender() = default;
  virtual Offset log_end_offset() const = 0;
  // Returns the levels that each voter reports. If the result is empty, voters are not checked.
  virtual std::vector<VoterLevels> voter_levels() const { return {}; }
  // Returns a voter or an observer whose data untrusted callers can read, if there is one.
  virtual std::optional<NodeId> FindExposedNode() const { return std::nullopt; }
  // Calls `visit` for each voter with the end offset that it is known to have on disk.
  virtual void VisitSyncedEnds(const std::function<void(NodeId, Offset)>& /*visit*/) const {}
  // Returns the epochs of the retained log. If the result is empty, no ancestry is recorded.
  virtual EpochSpans epoch_spans() const { return {}; }
  // Returns OK if the log contains a position with that generation, epoch and offset.
  virtual absl::Status CheckIsOnLog(const v1::Position& /*position*/) const {
    return absl::OkStatus();
  }
  // Returns RESOURCE_EXHAUSTED / DISK_SPACE_LOW while too few disks have space for more metadata.
  virtual absl::Status CheckGrowth() const { return absl::OkStatus(); }
  virtual Room room() const { return {}; }
  // Calls `done` with OK once a majority has confirmed the leadership in a round that begins after
  // this call, and otherwise with an error that says that the request was not executed.
  virtual void ConfirmLeadership(const std::function<void(const absl::Status&)>& done) {
    done(absl::OkStatus());
  }
  // Appends one batch of `epoch` at the log's end.
  virtual void Append(Now now, Epoch epoch, int32_t record_count,
                      std::shared_ptr<const std::string> payload) = 0;
};

}  // namespace kvorum::controller
