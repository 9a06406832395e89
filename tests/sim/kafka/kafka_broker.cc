#include "tests/sim/kafka/kafka_broker.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/check.h"
#include "server/metadata/kafka_features.h"

namespace kvorum::sim {
namespace {

constexpr Duration kLifecycleRetry = std::chrono::milliseconds(100);
constexpr Duration kRegistrationTimeout = std::chrono::seconds(60);
constexpr Duration kAlterPartitionInterval = std::chrono::milliseconds(1500);

// Kafka's error codes.
constexpr int16_t kNotController = 41;
constexpr int16_t kStaleBrokerEpoch = 77;

}  // namespace

KafkaBroker::KafkaBroker(World& world, int id, Random random)
    : world_(world),
      id_(id),
      host_(fmt::format("b{}", id)),
      random_(random),
      raft_(world, id, random_.Fork()),
      heartbeats_(world, id, random_.Fork()),
      isr_changes_(world, id, random_.Fork()),
      twin_(world, id, random_.Fork()),
      log_dir_(Uuid::FromRandom(random_)) {}

void KafkaBroker::Later(Duration delay, void (KafkaBroker::*task)()) {
  world_.queue.After(DrawBetween(random_, delay / 2, delay * 3 / 2), [this, task, life = life_] {
    if (life == life_) {
      (this->*task)();
    }
  });
}

void KafkaBroker::Start() {
  KVORUM_CHECK(!is_up_, "broker {} is up", id_);
  is_up_ = true;
  is_leaving_ = false;
  is_starting_ = true;
  started_calm_ = is_calm_;
  started_ = world_.queue.now();
  incarnation_ = Uuid::FromRandom(random_);
  broker_epoch_.reset();
  raft_.Start();
  Later(kLifecycleRetry, &KafkaBroker::Register);
  Later(kAlterPartitionInterval, &KafkaBroker::ChangeIsr);
  RepairOutdatedAddress();
}

// Such a broker cannot download a snapshot until the next election, and no response of a controller
// can correct the address. So an operator steps in once the faults have ended.
void KafkaBroker::RepairOutdatedAddress() {
  if (is_calm_ && is_up_ && raft_.has_outdated_address()) {
    Crash();
    raft_.DeleteQuorumState();
    Start();
  }
}

void KafkaBroker::Crash() {
  KVORUM_CHECK(is_up_, "broker {} is down", id_);
  world_.log.Line("broker {} stops", id_);
  ++life_;
  is_up_ = false;
  world_.listening_brokers.erase(host_);
  raft_.Stop();
  heartbeats_.Abandon();
  isr_changes_.Abandon();
}

void KafkaBroker::CutStream() {
  if (random_.OneIn(1, 2)) {
    raft_.PauseUntil(world_.queue.now() +
                     std::chrono::milliseconds(LogUniform(random_, 100, 10'000)));
    return;
  }
  raft_.ResetConnections();
  heartbeats_.Reset();
  isr_changes_.Reset();
}

// A shutdown continues, because a Kafka broker cannot cancel it.
void KafkaBroker::Calm() {
  is_calm_ = true;
  raft_.PauseUntil({});
  RepairOutdatedAddress();
}

kafka::BrokerRegistrationRequest KafkaBroker::MakeRegistration(const Uuid& incarnation) const {
  kafka::BrokerRegistrationRequest request{.broker_id = id_,
                                           .cluster_id = world_.options.cluster_id,
                                           .incarnation_id = incarnation,
                                           .listeners = {{"PLAINTEXT", host_, 9092, 0}},
                                           .log_dirs = {log_dir_}};
  for (const KafkaFeature& feature : kKafkaFeatures) {
    request.features.push_back({std::string(*ToKafkaFeatureName(feature.name)),
                                static_cast<int16_t>(feature.min_level),
                                static_cast<int16_t>(feature.max_level())});
  }
  return request;
}

void KafkaBroker::StartTwin() {
  twin_.Abandon();
  twin_.Call(raft_.ControllerHost(), MakeRegistration(Uuid::FromRandom(random_)), request_timeout(),
             [](const auto& /*response*/) {});
}

void KafkaBroker::Register() {
  if (world_.queue.now() - started_ > kRegistrationTimeout) {
    KVORUM_CHECK(!started_calm_, "invariant 49 KafkaSurvives: broker {} cannot register", id_);
    return Crash();
  }
  heartbeats_.Call(raft_.ControllerHost(), MakeRegistration(incarnation_), request_timeout(),
                   [this](const std::optional<kafka::BrokerRegistrationResponse>& response) {
                     if (!response.has_value() || response->error_code != 0) {
                       return Later(kLifecycleRetry, &KafkaBroker::Register);
                     }
                     broker_epoch_ = response->broker_epoch;
                     world_.log.Line("broker {} registered, epoch {}", id_, *broker_epoch_);
                     const auto* record = world_.ghost.index().Registration(*broker_epoch_);
                     KVORUM_CHECK(
                         record != nullptr && record->incarnation_id() == incarnation_.ToBytes(),
                         "invariant 33 BrokerEpoch: epoch {} of broker {} is not committed",
                         *broker_epoch_, id_);
                     Heartbeat();
                   });
}

void KafkaBroker::Heartbeat() {
  const kafka::BrokerHeartbeatRequest request{.broker_id = id_,
                                              .broker_epoch = *broker_epoch_,
                                              .current_metadata_offset = applied_end().value() - 1,
                                              .want_fence = is_starting_,
                                              .want_shutdown = is_leaving_};
  heartbeats_.Call(
      raft_.ControllerHost(), request, request_timeout(),
      [this, request](const std::optional<kafka::BrokerHeartbeatResponse>& response) {
        if (response.has_value() && response->error_code == 0) {
          KVORUM_CHECK(
              response->is_caught_up == (request.current_metadata_offset >= request.broker_epoch),
              "invariant 33 BrokerEpoch: broker {} of epoch {} at offset {} gets is_caught_up={}",
              id_, request.broker_epoch, request.current_metadata_offset, response->is_caught_up);
          OnHeartbeat(*response);
        } else if (response.has_value() && response->error_code == kStaleBrokerEpoch) {
          OnStaleEpoch();
        } else {
          Later(kLifecycleRetry, &KafkaBroker::Heartbeat);
        }
      });
}

void KafkaBroker::OnHeartbeat(const kafka::BrokerHeartbeatResponse& response) {
  if (response.should_shutdown) {
    world_.log.Hit(Mark::kKafkaControlledShutdown);
    return Crash();
  }
  is_starting_ = is_starting_ && !response.is_caught_up;
  if (!response.is_fenced) {
    world_.listening_brokers[host_] = id_;
  }
  Later(response.is_fenced ? kLifecycleRetry : world_.options.broker_session_timeout / 5,
        &KafkaBroker::Heartbeat);
}

// A broker never registers again. An operator restarts it if it was unregistered or replaced. If it
// was not, it keeps sending heartbeats, and the liveness phase requires that they succeed.
void KafkaBroker::OnStaleEpoch() {
  const Broker* known = world_.ghost.image()->brokers().Find(BrokerId(id_));
  if (known != nullptr && known->epoch.value() == *broker_epoch_) {
    return Later(kLifecycleRetry, &KafkaBroker::Heartbeat);
  }
  KVORUM_CHECK(known == nullptr || known->incarnation != incarnation_ ||
                   world_.ghost.index().UnregisteredSince(id_, Offset(*broker_epoch_)),
               "invariant 49 KafkaSurvives: broker {} lost its epoch {} without a reason", id_,
               *broker_epoch_);
  world_.log.Hit(Mark::kKafkaStaleEpoch);
  Crash();
  Start();
}

void KafkaBroker::ChangeIsr() {
  const std::optional<kafka::AlterPartitionRequest> request = DrawIsrChange();
  if (!request.has_value()) {
    return Later(kAlterPartitionInterval, &KafkaBroker::ChangeIsr);
  }
  isr_changes_.Call(raft_.ControllerHost(), *request, request_timeout(),
                    [this, request](const std::optional<kafka::AlterPartitionResponse>& response) {
                      if (response.has_value() && response->error_code == 0) {
                        OnIsrChanged(*request, *response);
                      }
                      Later(kAlterPartitionInterval, &KafkaBroker::ChangeIsr);
                    });
}

std::optional<kafka::AlterPartitionRequest> KafkaBroker::DrawIsrChange() {
  if (is_calm_ || !broker_epoch_.has_value()) {
    return std::nullopt;
  }
  for (const auto& [topic_id, topic] : raft_.log().topics()) {
    for (const auto& [index, partition] : topic.partitions) {
      if (partition.leader != id_ || !random_.OneIn(1, 3)) {
        continue;
      }
      kafka::AlterPartitionRequest::Partition change{.index = index,
                                                     .leader_epoch = partition.leader_epoch,
                                                     .partition_epoch = partition.partition_epoch};
      const bool shrinks = random_.OneIn(1, 2);
      for (const int32_t replica : partition.replicas) {
        const auto broker = raft_.log().brokers().find(replica);
        if (broker != raft_.log().brokers().end() &&
            (replica == id_ || (!shrinks && !broker->second.is_fenced))) {
          change.new_isr.push_back(replica);
          change.new_isr_with_epochs.push_back({replica, broker->second.epoch});
        }
      }
      kafka::AlterPartitionRequest request{.broker_id = id_, .broker_epoch = *broker_epoch_};
      request.topics.push_back({.id = topic_id, .partitions = {std::move(change)}});
      return request;
    }
  }
  return std::nullopt;
}

void KafkaBroker::OnIsrChanged(const kafka::AlterPartitionRequest& request,
                               const kafka::AlterPartitionResponse& response) {
  const kafka::AlterPartitionRequest::Partition& asked = request.topics[0].partitions[0];
  const kafka::AlterPartitionResponse::Partition& result = response.topics.at(0).partitions.at(0);
  if (result.error_code == 0) {
    world_.log.Hit(Mark::kKafkaIsrChanged);
    const v1::PartitionRecord* record = world_.ghost.index().PartitionAt(
        request.topics[0].id.ToBytes(), asked.index, result.partition_epoch);
    KVORUM_CHECK(record != nullptr &&
                     std::vector<int32_t>(record->isr().begin(), record->isr().end()) == result.isr,
                 "invariant 23 AckDurable: broker {} is told of an ISR that is not committed", id_);
    return;
  }
  // A broker does not repeat a refused change until the partition changes. While the partition is
  // unchanged, there is no reason to refuse an ISR that consists of its leader.
  const Topic* topic = world_.ghost.image()->topics().Find(request.topics[0].id);
  KVORUM_CHECK(result.error_code == kNotController || asked.new_isr.size() > 1 ||
                   topic == nullptr ||
                   topic->partitions.Find(asked.index)->partition_epoch != asked.partition_epoch,
               "invariant 49 KafkaSurvives: a valid ISR change of broker {} fails with error {}",
               id_, result.error_code);
}

}  // namespace kvorum::sim
