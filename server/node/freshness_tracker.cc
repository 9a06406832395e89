#include "server/node/freshness_tracker.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace kvorum {
namespace {

// Limits how often a busy node wakes the publish loop only to renew the lease.
constexpr int kMaxRenewalsPerTimeout = 16;
constexpr int kIdleRenewalsPerTimeout = 4;

}  // namespace

FreshnessTracker::FreshnessTracker(const raft::RaftConfig& config, const raft::RaftCore& core,
                                   TimePoint now)
    : config_(config), core_(core), timeout_(Timeout(config)), started_(now), updated_(now) {}

Duration FreshnessTracker::Timeout(const raft::RaftConfig& config) {
  return config.fetch_timeout + std::max(config.fetch_timeout, 3 * config.election_timeout);
}

FreshnessTracker::Respond FreshnessTracker::InformSuperseded(const raft::RequestHeader& request,
                                                             Respond respond) const {
  // Generations have no order, so the one that has a working quorum counts as the successor.
  if (request.generation == config_.generation || request.cluster_id != config_.cluster_id ||
      !core_.hears_leader()) {
    return respond;
  }
  return [respond = std::move(respond)](raft::RaftResponse response) {
    std::visit([](auto& typed) { typed.header.is_other_generation = true; }, response);
    respond(std::move(response));
  };
}

void FreshnessTracker::OnResponse(TimePoint now, const raft::RaftResponse& response) {
  const raft::ResponseHeader& header = HeaderOf(response);
  has_met_other_generation_ = has_met_other_generation_ || header.is_other_generation;
  // Only a leader answers a fetch without an error. If the logs diverge, it may be a rival.
  const auto* fetch = std::get_if<raft::FetchResponse>(&response);
  if (fetch != nullptr && header.error == raft::RaftError::kNone && !fetch->diverging_epoch &&
      header.leader_epoch >= core_.epoch() && fetch->high_watermark.has_value()) {
    AddTarget({*fetch->high_watermark, now});
  }
}

void FreshnessTracker::AddTarget(Target target) {
  while (!targets_.empty() && targets_.back().high_watermark >= target.high_watermark) {
    targets_.pop_back();
  }
  targets_.push_back(target);
}

std::optional<publish::Freshness> FreshnessTracker::Update(TimePoint now, Offset applied) {
  updated_ = now;
  if (core_.hears_leader()) {
    has_met_other_generation_ = false;
    if (core_.is_leader()) {
      AddTarget({core_.high_watermark().value_or(Offset(0)), core_.last_majority_contact(now)});
    }
  }
  for (; !targets_.empty(); targets_.pop_front()) {
    const Target& oldest = targets_.front();
    if (oldest.high_watermark <= applied) {
      current_at_ = std::max(current_at_.value_or(oldest.time), oldest.time);
      // A new leader has no high watermark until it has committed a record.
      if (oldest.high_watermark > Offset(0)) {
        confirmed_at_ = std::max(confirmed_at_.value_or(oldest.time), oldest.time);
      }
    } else if (oldest.time + timeout_ > now) {
      break;  // older targets are dropped, because reaching them would not renew the lease
    }
  }
  publish::Freshness next{.stale_at = current_at_.value_or(started_) + timeout_};
  const bool is_contested =
      has_met_other_generation_ || (!core_.hears_leader() && core_.has_heard_rival(now - timeout_));
  // Waiting for the lease to expire keeps a recovery by mistake from disturbing a healthy quorum.
  if (core_.yielded_to().has_value() ||
      (is_contested && (!current_at_.has_value() || next.is_stale(now)))) {
    next = {.stale_at = started_, .is_superseded = true};
  }
  next.is_confirmed = confirmed_at_.has_value() && now < *confirmed_at_ + timeout_;
  if (published_.stale_at != kNever && next.is_superseded == published_.is_superseded &&
      next.is_confirmed == published_.is_confirmed &&
      next.stale_at < published_.stale_at + timeout_ / kMaxRenewalsPerTimeout) {
    return std::nullopt;
  }
  published_ = next;
  return next;
}

TimePoint FreshnessTracker::NextDeadline() const {
  return core_.is_leader() ? updated_ + timeout_ / kIdleRenewalsPerTimeout : kNever;
}

}  // namespace kvorum
