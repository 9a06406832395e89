#include "server/controller/broker_sessions.h"

#include <algorithm>
#include <utility>

namespace kvorum::controller {

void BrokerSessions::Begin(BrokerId broker, BrokerEpoch epoch) {
  sessions_[broker] = Session{.epoch = epoch,
                              .last_contact = now_,
                              .is_gone = false,
                              .is_lagging = false,
                              .applied_offset = std::nullopt,
                              .unfence_target = std::nullopt,
                              .controlled_shutdown_offset = std::nullopt,
                              .last_rejection = {},
                              .rejected_offset = Offset(0),
                              .applied_at_rejection = std::nullopt};
}

void BrokerSessions::Touch(BrokerId broker, BrokerEpoch epoch,
                           std::optional<Offset> applied_offset) {
  NoteContact(broker, epoch, applied_offset);
  sessions_[broker].last_contact = now_;
}

void BrokerSessions::NoteContact(BrokerId broker, BrokerEpoch epoch,
                                 std::optional<Offset> applied_offset) {
  const auto it = sessions_.find(broker);
  if (it == sessions_.end() || it->second.epoch != epoch) {
    Begin(broker, epoch);
  }
  Session& session = sessions_[broker];
  if (IsExpired(session)) {
    // Nobody waited for it any more, so what was written since is not behind the old target.
    session.unfence_target.reset();
  }
  session.is_gone = false;
  session.is_ended = false;
  if (applied_offset.has_value()) {
    const bool has_advanced = applied_offset > session.applied_offset;
    session.advanced_at = has_advanced ? now_ : session.advanced_at;
    // Reports may overtake each other; what was applied stays applied.
    session.applied_offset =
        std::max(session.applied_offset.value_or(*applied_offset), *applied_offset);
    session.is_lagging = !committed_ends_.empty() &&
                         committed_ends_.front().first + kLagLimit <= now_ &&
                         *session.applied_offset < committed_ends_.front().second;
    session.stalled_since =
        session.is_lagging && !has_advanced ? std::min(session.stalled_since, now_) : kNever;
  }
}

void BrokerSessions::NoteCommittedEnd(Offset end) {
  committed_ends_.emplace_back(now_, end);
  while (committed_ends_.size() > 1 && committed_ends_[1].first + kLagLimit <= now_) {
    committed_ends_.pop_front();
  }
}

bool BrokerSessions::IsLagging(BrokerId broker) const {
  const Session* session = Find(broker);
  return session != nullptr && session->is_lagging;
}

void BrokerSessions::ExtendFirst(BrokerId broker, TimePoint limit) {
  const auto it = sessions_.find(broker);
  if (it != sessions_.end() && !it->second.applied_offset.has_value() && HasLiveSession(broker)) {
    TimePoint& contact = it->second.last_contact;
    contact = std::max(contact, std::min(now_, limit - session_timeout_));
  }
}

void BrokerSessions::MarkGone(BrokerId broker, BrokerEpoch epoch) {
  const auto it = sessions_.find(broker);
  if (it != sessions_.end() && it->second.epoch == epoch) {
    it->second.is_gone = true;
  }
}

void BrokerSessions::End(BrokerId broker, BrokerEpoch epoch) {
  if (EpochOf(broker) == epoch) {
    sessions_.at(broker).is_ended = true;
  }
}

bool BrokerSessions::WasEnded(BrokerId broker) const {
  const Session* session = Find(broker);
  return session != nullptr && session->is_ended;
}

bool BrokerSessions::IsStalledFor(BrokerId broker, Duration duration) const {
  const Session* session = Find(broker);
  return session != nullptr && session->stalled_since <= now_ - kLagLimit - duration;
}

bool BrokerSessions::HoldsUpShutdown(BrokerId broker, BrokerId leaving) const {
  TimePoint since = sessions_.at(leaving).shutdown_start;
  if (const Session* session = Find(broker)) {
    since = std::max(since, session->advanced_at);
  }
  return since + session_timeout_ <= now_;
}

void BrokerSessions::SetRejection(BrokerId broker, Offset offset, std::string message) {
  Session& session = sessions_[broker];
  session.last_rejection = std::move(message);
  session.rejected_offset = offset;
  session.applied_at_rejection = session.applied_offset.value_or(Offset(0));
}

Offset BrokerSessions::UnfenceTarget(BrokerId broker, Offset committed_end) {
  std::optional<Offset>& target = sessions_[broker].unfence_target;
  if (!target.has_value()) {
    target = committed_end;
  }
  return *target;
}

void BrokerSessions::ClearUnfenceTarget(BrokerId broker) {
  if (const auto it = sessions_.find(broker); it != sessions_.end()) {
    it->second.unfence_target.reset();
  }
}

bool BrokerSessions::IsComingBack(BrokerId broker) const {
  const Session* session = Find(broker);
  return session != nullptr && session->unfence_target.has_value() && HasLiveSession(broker);
}

void BrokerSessions::ClearControlledShutdownOffset(BrokerId broker) {
  if (const auto it = sessions_.find(broker); it != sessions_.end()) {
    it->second.controlled_shutdown_offset.reset();
  }
}

Offset BrokerSessions::ControlledShutdownOffset(BrokerId broker, Offset log_end) {
  std::optional<Offset>& offset = sessions_[broker].controlled_shutdown_offset;
  if (!offset.has_value()) {
    offset = log_end;
    sessions_[broker].shutdown_start = now_;
  }
  return *offset;
}

void BrokerSessions::NoteRunning(BrokerId broker) {
  std::erase_if(last_seen_running_,
                [this](const auto& seen) { return seen.second + kRunningWindow <= now_; });
  last_seen_running_[broker] = now_;
}

std::optional<std::vector<int32_t>> BrokerSessions::RunningKafkaBrokers() const {
  std::vector<int32_t> running;
  for (const auto& [broker, seen] : last_seen_running_) {
    if (seen + kRunningWindow > now_) {
      running.push_back(broker.value());
    }
  }
  if (running.empty() && watch_start_ + kRunningWindow > now_) {
    return std::nullopt;
  }
  return running;
}

void BrokerSessions::Excuse(Duration stall) {
  for (auto& [broker, session] : sessions_) {
    if (IsExpired(session)) {
      // What was written while it looked silent did not wait for it.
      session.unfence_target.reset();
    }
    session.last_contact = std::min(now_, session.last_contact + stall);
  }
}

const BrokerSessions::Session* BrokerSessions::Find(BrokerId broker) const {
  const auto it = sessions_.find(broker);
  return it == sessions_.end() ? nullptr : &it->second;
}

std::optional<BrokerEpoch> BrokerSessions::EpochOf(BrokerId broker) const {
  const Session* session = Find(broker);
  return session == nullptr ? std::nullopt : std::optional(session->epoch);
}

bool BrokerSessions::HasLiveSession(BrokerId broker) const {
  const Session* session = Find(broker);
  return session != nullptr && !IsExpired(*session);
}

bool BrokerSessions::IsKnownGone(BrokerId broker) const {
  const Session* session = Find(broker);
  return session != nullptr && session->is_gone;
}

std::optional<Offset> BrokerSessions::AppliedOffset(BrokerId broker) const {
  const Session* session = Find(broker);
  return session == nullptr ? std::nullopt : session->applied_offset;
}

std::optional<int64_t> BrokerSessions::HeartbeatAgeMs(BrokerId broker) const {
  const Session* session = Find(broker);
  if (session == nullptr) {
    return std::nullopt;
  }
  return std::chrono::duration_cast<std::chrono::milliseconds>(now_ - session->last_contact)
      .count();
}

std::string BrokerSessions::LastRejection(BrokerId broker) const {
  const Session* session = Find(broker);
  return session == nullptr ? std::string() : session->last_rejection;
}

std::optional<Offset> BrokerSessions::RejectedOffset(BrokerId broker) const {
  const Session* session = Find(broker);
  const bool is_current = session != nullptr && session->applied_at_rejection.has_value() &&
                          session->applied_offset <= session->applied_at_rejection;
  return is_current ? std::optional(session->rejected_offset) : std::nullopt;
}

}  // namespace kvorum::controller
