#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/base/random.h"
#include "server/kafka/wire/broker_messages.h"
#include "tests/sim/broker_model.h"
#include "tests/sim/kafka/kafka_channel.h"
#include "tests/sim/kafka/raft_client.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// A model of a stock Kafka broker's lifecycle: it registers, heartbeats, shuts down, and changes
// the ISRs of the partitions that it leads. It uses only the Kafka listener. Owned by the
// simulation.
class KafkaBroker final : public BrokerModel {
 public:
  KafkaBroker(World& world, int id, Random random);

  int id() const override { return id_; }
  bool is_up() const override { return is_up_; }
  std::optional<int64_t> broker_epoch() const override { return broker_epoch_; }
  Offset applied_end() const override { return raft_.applied_end(); }
  std::optional<BookmarkCount> bookmarks() const override { return std::nullopt; }

  void Start() override;
  void Crash() override;
  void Leave() override { is_leaving_ = true; }
  void CutStream() override;
  void StartTwin() override;
  void Calm() override;

 private:
  // Runs `task` after about `delay`, unless this process has ended by then.
  void Later(Duration delay, void (KafkaBroker::*task)());
  void RepairOutdatedAddress();
  kafka::BrokerRegistrationRequest MakeRegistration(const Uuid& incarnation) const;
  void Register();
  void Heartbeat();
  void OnHeartbeat(const kafka::BrokerHeartbeatResponse& response);
  void OnStaleEpoch();
  void ChangeIsr();
  std::optional<kafka::AlterPartitionRequest> DrawIsrChange();
  void OnIsrChanged(const kafka::AlterPartitionRequest& request,
                    const kafka::AlterPartitionResponse& response);
  Duration request_timeout() const { return world_.options.broker_session_timeout / 2; }

  World& world_;
  const int id_;
  const std::string host_;
  Random random_;
  KafkaRaftClient raft_;
  KafkaChannel heartbeats_;
  KafkaChannel isr_changes_;
  KafkaChannel twin_;
  const Uuid log_dir_;
  bool is_calm_ = false;

  uint64_t life_ = 0;
  bool is_up_ = false;
  bool is_leaving_ = false;
  bool is_starting_ = false;  // asks to stay fenced until a response says it has caught up
  bool started_calm_ = false;
  TimePoint started_{};
  Uuid incarnation_;
  std::optional<int64_t> broker_epoch_;
};

}  // namespace kvorum::sim
