#include "server/controller/balance/move_progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "server/controller/balance/balance_status.h"

namespace kvorum::controller {
namespace {

constexpr double kCancelAtDiskUse = 0.9;

// Returns the offsets that the destinations are behind, or nullopt if one is not reported.
std::optional<int64_t> LagOf(const BalanceView::Moving& moving) {
  int64_t lag = 0;
  for (const BrokerId id : moving.adding) {
    if (!moving.end_offsets.contains(id) || !moving.end_offsets.contains(moving.leader)) {
      return std::nullopt;
    }
    lag = std::max(lag, moving.end_offsets.at(moving.leader) - moving.end_offsets.at(id));
  }
  return lag;
}

// Offsets decide if they are known. Otherwise any change of size counts, because compaction and
// retention shrink a log while it is copied.
bool HasAdvanced(const BalanceView::Moving& moving, BalanceMemory::Progress& progress) {
  int64_t copied = 0;
  for (const auto& [id, bytes] : moving.copied) {
    copied += bytes;
  }
  const bool has_other_size = std::exchange(progress.copied, copied) != copied;
  const std::optional<int64_t> lag = LagOf(moving);
  return lag.has_value()
             ? *lag < std::exchange(progress.least_lag, std::min(*lag, progress.least_lag))
             : has_other_size;
}

bool CannotReceive(const BalanceInput& input, const BalanceView& view,
                   const BalanceView::Moving& moving, BrokerId id) {
  const auto index = std::ranges::lower_bound(view.brokers, id) - view.brokers.begin();
  if (input.image->brokers().Find(id) == nullptr ||
      view.cluster.brokers[index].role >= balance::Role::kRemoving) {
    return true;
  }
  const BrokerSizes* sizes = input.sizes.Find(id);
  const auto volume = moving.volumes.find(id);
  return sizes != nullptr &&
         (volume == moving.volumes.end()
              ? sizes->RoomForNextLog(kCancelAtDiskUse, 0)
              : RoomOn(sizes->report.volumes(volume->second), kCancelAtDiskUse)) < 0;
}

}  // namespace

bool FollowMove(const BalanceInput& input, const BalanceView& view, const BalanceMove& move,
                BalanceRound& round) {
  const PartitionKey key = KeyOf(move);
  const int32_t index = view.IndexOf(key);
  const BalanceView::Moving& moving = view.moving.at(index);
  const TimePoint now = input.now;
  const BrokerList absent =
      Filter(moving.adding, [&](BrokerId id) { return !input.image->brokers().IsActive(id); });
  // After a restore, only a new replica may still have the data, so a pause also stops cancelling.
  const bool may_cancel = !input.state.paused() && !move.cancelled() && !IsManual(move);
  const bool is_measured = may_cancel && absent.empty() && moving.leader != kNoLeader &&
                           std::ranges::all_of(moving.adding, [&](BrokerId id) {
                             return input.sizes.Find(id) != nullptr;
                           });

  const BalanceMemory::Progress* earlier = round.memory.progress.Find(key);
  auto progress = earlier != nullptr ? *earlier : BalanceMemory::Progress::StartedAt(now);
  progress.bytes = view.cluster.partitions[index].bytes;
  progress.seen = now;
  progress.available = absent.empty() || !may_cancel ? now : progress.available;
  progress.improved = HasAdvanced(moving, progress) || !is_measured ? now : progress.improved;
  progress.least_lag = is_measured ? progress.least_lag : INT64_MAX;
  round.memory.progress.Exchange(key, progress);

  if (is_measured && input.image->kafka().is_enabled() && progress.copied > 0 &&
      !LagOf(moving).has_value()) {
    AddStatusLine(*round.status.mutable_notes(),
                  fmt::format("The progress of {}:{} is measured by size, because its offsets are "
                              "unknown; allow the controller's client DESCRIBE on the topic.",
                              view.TopicNameAt(index), key.index));
  }
  const bool is_stalled = now - progress.improved >= kMoveStallTimeout;
  if (is_stalled) {
    round.memory.skipped.Exchange(
        key, BalanceMemory::Skip{now + kStalledMoveBackoff,
                                 "its last move made no progress; raise the rate", true});
  }
  if (is_stalled || now - progress.available >= kAbsentDestinationTimeout ||
      (may_cancel && std::ranges::any_of(moving.adding, [&](BrokerId id) {
         return CannotReceive(input, view, moving, id);
       }))) {
    round.decisions.cancels.insert(key);
  }
  if (moving.leader != kNoLeader && (absent.empty() || move.cancelled())) {
    return true;
  }
  AddStatusLine(
      *round.status.mutable_problems(),
      fmt::format("The move of {}:{} waits for {}.", view.TopicNameAt(index), key.index,
                  moving.leader == kNoLeader ? "a leader; start one of its brokers"
                                             : fmt::format("broker {}; start it", absent.front())));
  return false;
}

}  // namespace kvorum::controller
