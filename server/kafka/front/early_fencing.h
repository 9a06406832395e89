#pragma once

#include <functional>
#include <map>
#include <set>
#include <string_view>

#include "server/kafka/front/cluster_state.h"
#include "server/kafka/front/port_prober.h"

namespace kvorum::kafka {

// Ends the session of a broker whose process has died, whose machine is lost, or that has stopped
// fetching. README.md has the rules. Owned by Front.
class EarlyFencing {
 public:
  // The delay between a closed connection and the probe. In this time a dying process closes its
  // other sockets, and a stopping proxy closes those of the other brokers.
  static constexpr Duration kSettleTime = std::chrono::milliseconds(25);
  // A disconnected broker whose ports give no answer has this long to reconnect.
  static constexpr Duration kReconnectTime = std::chrono::milliseconds(700);
  // A survey finds the ports of a running broker that this controller can reach. A broker opens
  // them only after it is unfenced, so a survey that finds none is retried with a doubling delay.
  static constexpr Duration kFirstSurveyRetry = std::chrono::milliseconds(250);
  static constexpr Duration kSurveyInterval = std::chrono::minutes(1);
  static constexpr Duration kScanInterval = std::chrono::milliseconds(100);
  // A healthy broker fetches more often. After this time, each scan sends TCP keepalives to it.
  static constexpr Duration kQuietTime = std::chrono::milliseconds(800);

  // Does nothing if `fencing_host` is null.
  EarlyFencing(const ClusterState& state, Backend& backend, Host& host, PortProber& prober,
               FencingHost* fencing_host)
      : state_(state),
        backend_(backend),
        host_(host),
        prober_(prober),
        fencing_host_(fencing_host) {}

  // These take authorized requests of `broker`.
  void OnFetch(ConnectionId connection, BrokerId broker);
  void OnHeartbeat(ConnectionId connection, BrokerId broker, BrokerEpoch epoch);
  // Fences a dead broker that was left to its session, because a new process wants its id.
  void OnRegistration(BrokerId broker, const Uuid& incarnation);
  void OnClosed(ConnectionId connection);

  // Call it when the state has changed, and at NextDeadline().
  void Poll();
  TimePoint NextDeadline() const { return std::min(next_check_, next_scan_); }

 private:
  enum class Failure : uint8_t { kNone, kDisconnected, kSilent, kNotFetching };

  // The state that this leader keeps for one incarnation of a broker.
  struct Watch {
    uint64_t id = 0;
    BrokerEpoch epoch;
    std::set<ConnectionId> connections;
    TimePoint last_fetch{};  // or the start of the watch
    TimePoint last_request{};
    TimePoint last_close{};
    Endpoints reachable;
    TimePoint next_survey{};
    Duration survey_retry = kFirstSurveyRetry;
    TimePoint check_at = kNever;
    bool is_probing = false;
    Failure failure = Failure::kNone;  // until its next heartbeat
  };

  bool IsCurrent(BrokerId broker, const Watch& watch) const;
  // Returns null unless `broker` is active and has contacted this leader.
  Watch* Find(BrokerId broker);
  // Returns null if the broker is not watched.
  Watch* NoteRequest(ConnectionId connection, BrokerId broker);
  bool IsConnected(const Watch& watch) const;
  bool IsAnotherDisconnected(BrokerId broker) const;
  // Returns the time since the broker's machine last sent a packet, or 0 if that proves nothing.
  Duration ProbeSilence(const Watch& watch);
  // Returns true if the evidence for `watch.failure` still holds.
  bool IsStillFailed(const Watch& watch);

  // Calls `done` when all probes have ended, unless the watch has ended too.
  void ProbeAll(BrokerId broker, Watch& watch, const Endpoints& endpoints,
                std::function<void(Watch&, ProbeOutcome)> done);
  void Survey(BrokerId broker, Watch& watch);
  void CheckPorts(BrokerId broker, Watch& watch);
  void ScheduleCheck(Watch& watch, Duration delay);
  void OnDisconnected(BrokerId broker, Watch& watch);
  // Looks for brokers that have failed although they have open connections.
  void Scan();
  // Returns why `broker` must be left to its session, or an empty string.
  std::string_view FindRisk(const MetadataImage& image, BrokerId broker, Failure failure) const;
  void FenceIfSafe(BrokerId broker, Watch& watch, Failure failure);
  void Fence(BrokerId broker, const Watch& watch);

  const ClusterState& state_;
  Backend& backend_;
  Host& host_;
  PortProber& prober_;
  FencingHost* const fencing_host_;
  Epoch leader_epoch_{-1};
  std::map<BrokerId, Watch> watches_;
  uint64_t last_watch_id_ = 0;
  TimePoint next_check_ = kNever;
  TimePoint next_scan_ = kNever;
  TimePoint next_fencing_{};  // the earliest time for another disconnected broker
  // Since then this controller has run without a pause, and most brokers have been responsive.
  TimePoint undisturbed_since_{};
};

}  // namespace kvorum::kafka
