#include "server/node/committed_reads.h"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/errors.h"

namespace kvorum {
namespace {

absl::Status Discarded(OffsetAndEpoch from, Offset log_start) {
  absl::Status status =
      MakeError(ErrorReason::POSITION_DISCARDED,
                fmt::format("{} (offset/epoch) is not a position in this node's log", from));
  if (from.offset < log_start) {
    SetErrorFact(status, publish::kLogStartFact, std::to_string(log_start.value()));
  }
  return status;
}

std::vector<publish::CommittedUpdate> ToUpdates(const std::vector<RecordBatch>& batches) {
  std::vector<publish::CommittedUpdate> updates;
  updates.reserve(batches.size());
  for (const RecordBatch& batch : batches) {
    updates.push_back({batch.base_offset, batch.end_offset(), batch.epoch,
                       batch.is_control ? nullptr : batch.payload, batch.append_time_ms});
  }
  return updates;
}

}  // namespace

void CommittedReads::Read(OffsetAndEpoch from, size_t max_bytes,
                          publish::CommittedLog::ReadDone done) {
  const LogRange range{from.offset, ports_.applier.applied_end(), max_bytes};
  if (range.from > range.to || ports_.core.EpochBelow(from.offset) != from.epoch) {
    done(Discarded(from, ports_.core.log_start_offset()));
    return;
  }
  if (range.from == range.to) {
    done(std::vector<publish::CommittedUpdate>());
    return;
  }
  if (const auto cached = ports_.recent.Read(range.from, range.to, range.max_bytes)) {
    done(ToUpdates(*cached));
    return;
  }
  ports_.storage.Read(range, [this, from, done = std::move(done)](
                                 absl::StatusOr<std::vector<RecordBatch>> batches) {
    ports_.host.Post([this, from, done, batches = std::move(batches)](Now) {
      if (ports_.executor.failed()) {
        return;
      }
      if (batches.ok()) {
        done(ToUpdates(*batches));
      } else if (absl::IsNotFound(batches.status())) {
        // `from` is inside a batch, so it cannot be a position that came from this log.
        done(Discarded(from, ports_.core.log_start_offset()));
      } else {
        ports_.executor.Fail(batches.status());
      }
    });
  });
}

}  // namespace kvorum
