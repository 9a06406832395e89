#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/front/broker_gate.h"
#include "server/kafka/front/cluster_state.h"
#include "server/kafka/front/fetch_pacer.h"
#include "server/kafka/front/head_start.h"
#include "server/kafka/front/ports.h"
#include "server/kafka/front/send_window.h"
#include "server/kafka/front/snapshot_cache.h"
#include "server/kafka/front/translated_log.h"
#include "server/kafka/wire/log_messages.h"

namespace kvorum::kafka {

// Serves the committed log to brokers. A broker's Raft client ends the process on any answer that
// it considers impossible, so the rules in README.md are followed strictly. Owned by Front.
class FetchServer {
 public:
  // A broker that has fetched from this leader.
  struct Observer {
    Uuid directory_id;
    Offset end;
    int64_t last_fetch_ms = -1;  // Unix milliseconds
    int64_t last_caught_up_ms = -1;
  };

  FetchServer(const ClusterState& state, Backend& backend, Host& host, BrokerGate& gate)
      : state_(state),
        backend_(backend),
        host_(host),
        gate_(gate),
        log_(backend, host, [this] { Poll(); }),
        snapshots_(backend, host, [this] { Poll(); }) {}

  void OnConnected(ConnectionId connection) { snapshots_.OnConnected(connection); }
  void OnClosed(ConnectionId connection);
  void OnCommit(const publish::CommittedUpdate& update) {
    log_.OnCommit(update);
    if (!peers_.empty()) {
      head_start_.OnCommit(update, host_.now().now);
    }
  }

  // Records the end of the log that a broker has applied, as its heartbeat reports it. That is 0
  // for a broker that is starting.
  void OnHeartbeat(BrokerId broker, Offset applied_end);

  void Fetch(ConnectionId connection, const FetchRequest& request, RequestContext context,
             std::function<void(FetchResponse)> reply);
  void FetchSnapshot(ConnectionId connection, const FetchSnapshotRequest& request,
                     std::function<void(FetchSnapshotResponse)> reply);

  // Answers every waiting Fetch that can or must be answered. Call it when the state has changed,
  // and at NextDeadline().
  void Poll();
  TimePoint NextDeadline() const {
    return std::min({next_deadline_, snapshots_.NextDeadline(), window_.NextDeadline()});
  }

  // Returns the brokers whose connections have fetched in this epoch, by id.
  std::map<int32_t, Observer> Observers() const;
  // A Fetch confirms that the broker has the log up to an offset and knows that it is committed.
  // Returns that offset, or -1 if the connection has confirmed nothing.
  Offset ConfirmedEnd(ConnectionId connection) const;
  // Returns the same for each broker that this leader has served.
  std::map<BrokerId, Offset> ConfirmedEnds() const;

 private:
  // The whole request is refused, with an error that a broker survives.
  struct Refusal {
    int16_t error_code = kUnknownServerError;
    std::string reason;
  };
  // The broker must fetch from another node or in another epoch.
  struct Redirect {
    int16_t error_code = 0;
    LeaderAndEpoch leader;
  };

  struct WaitingFetch {
    Epoch epoch;
    OffsetAndEpoch position;
    std::optional<Offset> high_watermark;  // absent before Kafka 4.1, and -1 if unknown
    size_t max_bytes = 0;
    TimePoint received;
    TimePoint deadline;
    std::function<void(FetchResponse)> reply;
    std::optional<Refusal> refusal;
    bool is_foreign = false;
    bool is_undecided = false;  // this node cannot tell yet whether the position is foreign
    bool is_below_log_start = false;
    // Stays set, because Kvorum can replace the KRaft controller while its last Fetch is held.
    bool is_from_kraft = false;
  };
  struct WaitingPart {
    FetchSnapshotRequest request;
    TimePoint deadline;
    std::function<void(FetchSnapshotResponse)> reply;
  };
  struct Peer {
    int32_t replica_id = -1;
    RequestContext context;
    bool knows_leader = false;  // it was told the leader's address on this connection
    Offset sent_high_watermark{-1};
    Offset confirmed_end{-1};
    Offset delivered_end{-1};
    int ignored_redirects = 0;
    std::optional<Offset> applied_end;  // from a heartbeat, if `awaits_heartbeat`
    bool awaits_heartbeat = false;      // its snapshot depends on how much it has applied
    Epoch observed_epoch{-1};
    Observer observer;
    std::optional<WaitingFetch> fetch;
    std::optional<WaitingPart> part;
  };

  std::optional<Refusal> CheckCluster(const std::optional<std::string>& cluster_id,
                                      int32_t replica_id) const;
  static BrokerLog LogOf(const Peer& peer);
  // Applies the history guard. It sets the Fetch's refusal or `is_undecided`, or
  // `awaits_heartbeat`.
  void CheckHistory(Peer& peer);
  // Tells the active controller why the Fetch that is being answered was not served.
  void ReportRefusal(const Peer& peer);
  std::optional<Redirect> FindRedirect(const Peer& peer, Epoch epoch) const;
  LeaderAndEpoch CurrentLeader() const;
  template <typename Response>
  void AddLeaderEndpoint(const LeaderAndEpoch& leader, Response& response) const;

  // Answers the requests that waited for the send window, as far as it has space.
  void FillWindow();
  // These answer the connection's waiting request if they can.
  void Step(ConnectionId connection, Peer& peer);
  void StepFetch(ConnectionId connection, Peer& peer);
  void StepPart(ConnectionId connection, Peer& peer);
  FetchSnapshotResponse ReadPart(ConnectionId connection, const FetchSnapshotRequest& request);
  // These return nullopt if the Fetch should wait.
  std::optional<FetchResponse> Answer(ConnectionId connection, Peer& peer);
  std::optional<FetchResponse> AnswerFromLog(ConnectionId connection, Peer& peer);
  std::optional<FetchResponse> OfferSnapshot(ConnectionId connection, Peer& peer,
                                             OffsetAndEpoch after);
  FetchResponse Deliver(Peer& peer, TranslatedLog::Range range);
  FetchResponse MakeResponse(FetchResponse::Partition partition) const;

  const ClusterState& state_;
  Backend& backend_;
  Host& host_;
  BrokerGate& gate_;
  TranslatedLog log_;
  SendWindow window_;
  FetchPacer pacer_;
  HeadStart head_start_;
  SnapshotCache snapshots_;
  std::map<ConnectionId, Peer> peers_;  // only connections that fetch
  bool awaits_heartbeat_ = false;       // if false, no peer does
  TimePoint next_deadline_ = kNever;
};

}  // namespace kvorum::kafka
