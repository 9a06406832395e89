#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/controller/port_prober.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::controller {

// Supplies EarlyFencing with the evidence about one kind of broker, and executes its decisions.
class FencingEvidence {
 public:
  using ConnectionId = uint64_t;
  using Confirmed =
      std::function<void(const absl::StatusOr<std::shared_ptr<const MetadataImage>>&)>;

  virtual ~FencingEvidence() = default;

  virtual TimePoint now() const = 0;
  virtual const BrokersImage& brokers() const = 0;
  // Returns the endpoints that may be probed.
  virtual Endpoints PortsOf(const Broker& broker) const = 0;
  // Returns true if the connection has closed, although that may not have been reported yet.
  virtual bool HasHungUp(ConnectionId connection) const = 0;
  // Returns the time since the peer's machine last sent a packet, and prompts it to send another.
  // Returns nullopt if even a working machine could be silent.
  virtual std::optional<Duration> ProbeSilence(ConnectionId connection) = 0;
  // Calls `done` later with a current image, if this controller reaches a majority of the voters.
  virtual void ConfirmQuorum(Confirmed done) = 0;

  virtual void EndSession(BrokerId broker, BrokerEpoch epoch, std::string_view reason) = 0;
  // Reports why a broker that is considered dead is left to its session.
  virtual void OnNotFenced(BrokerId broker, std::string_view reason) = 0;
  virtual void OnSurveyed(BrokerId /*broker*/, const Endpoints& /*reachable*/) {}
};

// Decides to end the session of a broker whose process has died, whose machine is lost, or that has
// stopped fetching. docs/concepts/early-fencing.md has the rules. Owned by its FencingEvidence, and
// runs on the loop that receives the brokers' requests. Deterministic.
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
  // After this time without a request, each scan sends TCP keepalives to the broker.
  static constexpr Duration kQuietTime = std::chrono::milliseconds(800);

  using ConnectionId = FencingEvidence::ConnectionId;

  struct Options {
    Duration session_timeout{};
    Duration silence_timeout{};
    // If set, only the brokers whose requests are reported count towards a majority of brokers.
    bool is_opt_in = false;
    bool expects_fetches = false;
    // If set, an open port refutes silence. A single connection is weak evidence, because it sends
    // no keepalives while TCP backs off after a few lost packets.
    bool probes_silent_brokers = false;
    // After this time without a request, the transport may close a paused broker's connection.
    Duration pause_limit = Duration::max();
  };

  EarlyFencing(const Options& options, FencingEvidence& evidence, PortProber& prober)
      : options_(options), evidence_(evidence), prober_(prober) {}

  // These take authorized requests of `broker`. REQUIRES: this controller is active.
  void OnFetch(ConnectionId connection, BrokerId broker);
  void OnHeartbeat(ConnectionId connection, BrokerId broker, BrokerEpoch epoch);
  // Fences a dead broker that was left to its session, because a new process wants its id.
  void OnRegistration(BrokerId broker, const Uuid& incarnation);
  void OnClosed(ConnectionId connection);

  // Discards all evidence. Call it when a leadership begins or ends.
  void Clear();
  // Call it at NextDeadline().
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
    TimePoint last_open{};  // when a port last refuted its silence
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
  // Returns null if the broker is not registered.
  Watch* NoteRequest(ConnectionId connection, BrokerId broker);
  bool IsConnected(const Watch& watch) const;
  bool IsAnotherDisconnected(BrokerId broker) const;
  // Returns the time since the broker's machine last sent a packet, or nullopt if it is unknown.
  std::optional<Duration> ProbeSilence(const Watch& watch);
  // Returns true if the evidence for `watch.failure` still holds.
  bool IsStillFailed(const Watch& watch);

  // Calls `done` when all probes have ended, unless the watch has ended too.
  void ProbeAll(BrokerId broker, Watch& watch, const Endpoints& endpoints,
                std::function<void(Watch&, ProbeOutcome)> done);
  void Survey(BrokerId broker, Watch& watch);
  void CheckPorts(BrokerId broker, Watch& watch);
  void TryToRefuteSilence(BrokerId broker, Watch& watch);
  void ScheduleCheck(Watch& watch, Duration delay);
  void OnDisconnected(BrokerId broker, Watch& watch);
  // Returns the number of brokers of which a majority must be healthy.
  int CountActive() const;
  // Looks for brokers that have failed although they have open connections.
  void Scan();
  // Returns why `broker` must be left to its session, or an empty string.
  std::string_view FindRisk(const MetadataImage& image, BrokerId broker, Failure failure) const;
  void FenceIfSafe(BrokerId broker, Watch& watch, Failure failure);
  void Fence(BrokerId broker, const Watch& watch);

  const Options options_;
  FencingEvidence& evidence_;
  PortProber& prober_;
  std::map<BrokerId, Watch> watches_;
  uint64_t last_watch_id_ = 0;
  TimePoint next_check_ = kNever;
  TimePoint next_scan_ = kNever;
  TimePoint next_fencing_{};  // the earliest time for another disconnected broker
  // Since then this controller has run without a pause, and most brokers have been responsive.
  TimePoint undisturbed_since_{};
};

}  // namespace kvorum::controller
