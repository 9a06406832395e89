#pragma once

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/commands/common/command.h"
#include "server/controller/broker_refusals.h"
#include "server/controller/listener_pulse.h"

namespace kvorum::controller {

// What brokers told the active controller lately: contact times, applied offsets, rejections. Owned
// by BrokerSupervisor; loop thread only. Soft state: lost on failover by design (KIP-631), where
// every unfenced broker gets a full session of grace.
class BrokerSessions : public BrokerLiveness {
 public:
  // A broker lags if it reports less than what was committed this long before its report.
  static constexpr Duration kLagLimit = std::chrono::seconds(5);
  // A Kafka broker counts as running for this long. It exceeds the intervals of the listener's
  // probes and of a broker's heartbeats.
  static constexpr Duration kRunningWindow = std::chrono::seconds(3);

  explicit BrokerSessions(Duration session_timeout)
      : session_timeout_(session_timeout), refusals_(session_timeout) {}

  // Time for the BrokerLiveness questions. Never goes back.
  void Advance(TimePoint now) { now_ = now; }
  TimePoint now() const { return now_; }

  void Clear() {
    sessions_.clear();
    unfencings_.clear();
    told_log_ends_.clear();
    committed_ends_.clear();
    refusals_.Clear();
  }
  void Remove(BrokerId broker) { sessions_.erase(broker); }

  // Starts (or restarts, for another epoch) a session with contact now.
  void Begin(BrokerId broker, BrokerEpoch epoch);
  // Renews the session for a heartbeat, and then does what NoteContact does.
  void Touch(BrokerId broker, BrokerEpoch epoch, std::optional<Offset> applied_offset);
  // Records a request of `epoch`. It begins a session if that epoch has none, but renews none.
  void NoteContact(BrokerId broker, BrokerEpoch epoch, std::optional<Offset> applied_offset);
  // Renews a session in which the broker has not reported yet, but not beyond `limit`.
  void ExtendFirst(BrokerId broker, TimePoint limit);
  // The process of `epoch` is gone, as far as this controller can see. A sign of life takes it
  // back.
  void MarkGone(BrokerId broker, BrokerEpoch epoch);
  // Makes the session count as expired, until the broker's next contact.
  void End(BrokerId broker, BrokerEpoch epoch);
  bool WasEnded(BrokerId broker) const;
  // Returns true if the broker has reported the same outdated offset for kLagLimit.
  bool IsStalled(BrokerId broker) const { return IsStalledFor(broker, Duration::zero()); }
  bool IsStalledForASession(BrokerId broker) const {
    return IsStalledFor(broker, session_timeout_);
  }
  // Returns true if the applied offset of `broker` has not risen for a session, counting from the
  // start of the controlled shutdown of `leaving` at the earliest.
  bool HoldsUpShutdown(BrokerId broker, BrokerId leaving) const;
  // The broker cannot apply the record at `offset` (-1: a snapshot).
  void SetRejection(BrokerId broker, Offset offset, std::string message);

  // Records the committed end of the log as a lag target for reports that arrive kLagLimit later.
  // The target is fixed because a healthy broker never reaches the moving end of a busy log.
  void NoteCommittedEnd(Offset end);
  bool IsLagging(BrokerId broker) const override;
  bool IsRejecting(BrokerId broker) const override { return RejectedOffset(broker).has_value(); }

  // Starts to watch for Kafka brokers that must be stopped before the cluster is resumed.
  void BeginWatch() {
    watch_start_ = now_;
    last_seen_running_.clear();
  }
  void NoteRunning(BrokerId broker);
  std::optional<std::vector<int32_t>> RunningKafkaBrokers() const override;

  // `end` is the committed end at this controller's activation.
  void SetActivationEnd(Offset end) { activation_end_ = end; }
  bool FollowsLeader(BrokerId broker) const override {
    return HasLiveSession(broker) && AppliedOffset(broker) >= activation_end_;
  }

  BrokerRefusals& refusals() { return refusals_; }
  bool HasRival(BrokerId broker) const override { return refusals_.HasDuplicate(now_, broker); }
  std::map<BrokerId, std::string> Refusals() const override { return refusals_.Reasons(now_); }

  // See LogEnds.
  void SetToldLogEnds(BrokerId broker) { told_log_ends_.insert(broker); }
  void ForgetLogEnds() { told_log_ends_.clear(); }
  bool HasToldLogEnds(BrokerId broker) const override { return told_log_ends_.contains(broker); }

  // The offset a fenced broker must have applied to be unfenced: fixed at its first heartbeat,
  // since a moving target would never be met (KAFKA-13955). Set once per session and fencing.
  Offset UnfenceTarget(BrokerId broker, Offset committed_end);
  void ClearUnfenceTarget(BrokerId broker);
  // Fenced, with an unfence target, and not silent: it will serve once it has applied that much.
  bool IsComingBack(BrokerId broker) const;

  // Its unfencing is planned, and committed once the log is up to `end`: from then on it serves,
  // until whatever was planned behind that is committed, too.
  void NoteUnfencing(BrokerId broker, Offset end) { unfencings_[broker] = end; }
  void ForgetUnfencings(Offset committed_end) {
    std::erase_if(unfencings_, [&](const auto& entry) { return entry.second <= committed_end; });
  }
  // By where the record ends; of those that are not committed.
  const std::map<BrokerId, Offset>& unfencings() const { return unfencings_; }

  // How far the other brokers must have applied the log before `broker` may leave: set once per
  // controlled shutdown, so that its later heartbeats do not raise it. Gone with its fencing.
  Offset ControlledShutdownOffset(BrokerId broker, Offset log_end);
  void ClearControlledShutdownOffset(BrokerId broker);

  // Time in which this controller did not run, and so heard nobody, does not count as silence.
  void Excuse(Duration stall);

  // The broker, among those `tracked` says yes to, whose session ended longest ago; nullopt: none.
  template <typename Predicate>
  std::optional<BrokerId> OldestExpired(Predicate tracked) const {
    std::optional<BrokerId> oldest;
    TimePoint oldest_contact = kNever;
    for (const auto& [broker, session] : sessions_) {
      if (IsExpired(session) && session.last_contact < oldest_contact && tracked(broker)) {
        oldest = broker;
        oldest_contact = session.last_contact;
      }
    }
    return oldest;
  }

  std::optional<BrokerEpoch> EpochOf(BrokerId broker) const;
  bool HasLiveSession(BrokerId broker) const override;
  bool IsKnownGone(BrokerId broker) const override;
  std::optional<Offset> AppliedOffset(BrokerId broker) const override;
  std::optional<int64_t> HeartbeatAgeMs(BrokerId broker) const override;
  std::string LastRejection(BrokerId broker) const override;
  ListenerPulse& pulse() { return pulse_; }
  Duration ListenerOverload() const override { return pulse_.overload(); }
  std::string EarlyFencingOf(BrokerId broker) const override {
    return Find(broker) == nullptr ? "" : Find(broker)->early_fencing;
  }
  void SetEarlyFencing(BrokerId broker, const std::string& text) {
    if (Find(broker) != nullptr) {
      sessions_.at(broker).early_fencing = text;
    }
  }
  // Of the record that the broker cannot apply (-1: a snapshot); nullopt: none, or it has applied
  // more since.
  std::optional<Offset> RejectedOffset(BrokerId broker) const;

 private:
  struct Session {
    BrokerEpoch epoch;
    TimePoint last_contact;
    bool is_gone = false;  // its process, since the last contact
    bool is_lagging = false;
    std::optional<Offset> applied_offset;
    std::optional<Offset> unfence_target;
    std::optional<Offset> controlled_shutdown_offset;
    std::string last_rejection;
    Offset rejected_offset;
    std::optional<Offset> applied_at_rejection;  // set: there was one
    bool is_ended = false;
    TimePoint stalled_since = kNever;
    TimePoint advanced_at{};     // when the applied offset last rose
    TimePoint shutdown_start{};  // when the controlled shutdown's offset was set
    std::string early_fencing = {};
  };

  const Session* Find(BrokerId broker) const;
  bool IsStalledFor(BrokerId broker, Duration duration) const;
  bool IsExpired(const Session& session) const {
    return session.is_ended || session.last_contact + session_timeout_ <= now_;
  }

  Duration session_timeout_;
  BrokerRefusals refusals_;
  ListenerPulse pulse_;
  TimePoint now_{};
  std::map<BrokerId, Session> sessions_;
  std::map<BrokerId, Offset> unfencings_;
  std::set<BrokerId> told_log_ends_;
  TimePoint watch_start_{};
  Offset activation_end_;
  std::map<BrokerId, TimePoint> last_seen_running_;
  // Samples of the committed end, oldest first. Only the first can be older than kLagLimit.
  std::deque<std::pair<TimePoint, Offset>> committed_ends_;
};

}  // namespace kvorum::controller
