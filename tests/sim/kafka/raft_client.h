#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/base/random.h"
#include "server/kafka/wire/log_messages.h"
#include "tests/sim/kafka/kafka_channel.h"
#include "tests/sim/kafka/kafka_log.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// A model of the Raft client in a stock Kafka broker. It is Unattached while it has no address of a
// leader, and a Follower otherwise. Any response that would crash a real broker violates invariant
// 49. Owned by KafkaBroker.
class KafkaRaftClient {
 public:
  KafkaRaftClient(World& world, int id, Random random);

  // Starts on the stored state, of which a part or all may have been lost.
  void Start();
  void Stop();
  // Returns true if it seeks its leader at an address that the leader has left. Kafka takes that
  // address from its own voter set at a start, and keeps it for the whole epoch.
  bool has_outdated_address() const;
  // Deletes the stored leader and epoch, as an operator can. It takes effect at the next start.
  void DeleteQuorumState() { leader_ = {-1, log_.end().epoch.value()}; }
  void ResetConnections() { channel_.Reset(); }
  // Sends no further request before `when`.
  void PauseUntil(TimePoint when) { paused_until_ = when; }

  const KafkaLog& log() const { return log_; }
  // Returns the high watermark, or 0 if this process has not received one.
  Offset applied_end() const { return high_watermark_; }
  // Returns the leader's address in the voter set, where the other channels look it up. It is empty
  // if there is none.
  std::string ControllerHost() const;

 private:
  struct Download {
    OffsetAndEpoch id;
    std::string bytes;
  };

  void PollAfter(Duration delay);
  void Poll();
  void SendFetch(const std::string& host, bool is_to_leader);
  void SendFetchSnapshot();
  void OnRequestEnded(bool is_to_leader, bool is_handled);

  // These return false if the broker backs off from the sender.
  bool OnFetch(const kafka::FetchResponse& response);
  bool OnFetchSnapshot(const kafka::FetchSnapshotResponse& response);
  // Handles the leader and the error in a response. Returns nullopt if the rest must be handled
  // too.
  template <typename Response>
  std::optional<bool> OnLeaderNews(const Response& response);

  void Follow(kafka::LeaderAndEpoch leader, const std::string& host);
  void BeginDownload(OffsetAndEpoch id);
  void AppendRecords(const kafka::FetchResponse::Partition& partition);
  void RaiseHighWatermark(Offset offset);
  void Survive(bool holds, std::string_view otherwise) const;

  World& world_;
  const int id_;
  Random random_;
  KafkaChannel channel_;
  const bool has_static_voters_;
  // A broker of release 4.0 turns to the bootstrap servers after its fetch timeout. A later one
  // does so only after a request to the leader has failed.
  const bool has_fetch_timeout_;
  const int32_t max_bytes_;

  // These survive a restart.
  kafka::LeaderAndEpoch leader_{-1, 0};
  KafkaLog log_;
  KafkaLog synced_log_;  // an earlier state, which is left if the end of the log is lost

  uint64_t life_ = 0;
  std::string leader_host_;  // empty while Unattached
  Offset high_watermark_;
  std::optional<Download> download_;
  bool is_backing_off_ = false;  // from the leader
  TimePoint fetch_deadline_{};
  TimePoint paused_until_{};
};

}  // namespace kvorum::sim
