#include "server/node/log_end_image.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/commands/tenants/tenant_credentials.h"

namespace kvorum {
namespace {

constexpr size_t kReplayStepBytes = 1 << 20;

}  // namespace

void LogEndImage::Build(Done done) {
  waiters_.push_back({ports_.core.log_end_offset(), std::move(done)});
  Advance();
}

void LogEndImage::OnApplied() {
  DropOutdated();
  Advance();
}

void LogEndImage::FailWaiting(const absl::Status& status) {
  for (const Waiter& waiter : std::exchange(waiters_, {})) {
    waiter.done(status);
  }
}

void LogEndImage::DropOutdated() {
  if (replay_ == nullptr) {
    return;
  }
  const auto is_in_log = [this](Offset end, Epoch epoch) {
    return ports_.core.EpochBelow(end) == epoch;
  };
  const OffsetAndEpoch end = replay_->image()->provenance().position();
  const Offset applied = ports_.applier.applied_end();
  if (end.offset < applied || (end.offset > applied && !is_in_log(end.offset, end.epoch))) {
    replay_.reset();
    unapplied_.clear();
  } else if (!unapplied_.empty() &&
             (unapplied_.front().base_offset != end.offset ||
              !is_in_log(unapplied_.back().end_offset(), unapplied_.back().epoch))) {
    unapplied_.clear();
  }
}

void LogEndImage::AnswerWaiters() {
  const std::shared_ptr<const MetadataImage> image = replay_->image();
  // The log can have been truncated since a request arrived.
  while (!waiters_.empty() &&
         std::min(waiters_.front().end, ports_.core.log_end_offset()) <= replay_->applied_end()) {
    const Done done = std::move(waiters_.front().done);
    waiters_.pop_front();
    if (is_exposed_ && HasCredentials(image->tenants())) {
      done(ExposedControllerError("this controller"));
    } else {
      done(image);
    }
  }
}

void LogEndImage::Advance() {
  // While a snapshot is being loaded, the committed image does not connect to the log.
  if (waiters_.empty() || is_paused_ || ports_.snapshots.is_loading() ||
      ports_.applier.applied_end() < ports_.core.log_start_offset()) {
    return;
  }
  DropOutdated();
  if (replay_ == nullptr) {
    replay_ = std::make_unique<CommitApplier>(static_cast<CommitFeed&>(*this), 0);
    replay_->ResetTo(ports_.applier.image(), ports_.applier.chain_hash());
    unapplied_.clear();
  }
  replay_->Apply(unapplied_);
  const Offset from = replay_->applied_end();
  std::erase_if(unapplied_, [from](const RecordBatch& batch) { return batch.base_offset < from; });
  AnswerWaiters();
  if (waiters_.empty()) {
    return;
  }
  is_paused_ = true;
  const Offset end = ports_.core.log_end_offset();
  if (!unapplied_.empty()) {
    ContinueWith(std::exchange(unapplied_, {}));
  } else if (auto cached = ports_.recent.Read(from, end, kReplayStepBytes)) {
    ContinueWith(*std::move(cached));
  } else if (from < ports_.core.durable_end_offset()) {
    ports_.storage.Read({from, ports_.core.durable_end_offset(), kReplayStepBytes},
                        std::bind_front(&LogEndImage::ContinueWith, this));
  } else {
    ContinueWith(std::vector<RecordBatch>());  // this turn's batches are cached when it ends
  }
}

void LogEndImage::ContinueWith(absl::StatusOr<std::vector<RecordBatch>> batches) {
  ports_.host.Post([this, batches = std::move(batches)](Now /*now*/) mutable {
    is_paused_ = false;
    if (batches.ok()) {
      unapplied_ = *std::move(batches);
      Advance();
    } else {
      FailWaiting(batches.status());
    }
  });
}

}  // namespace kvorum
