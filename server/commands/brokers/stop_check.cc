#include "server/commands/brokers/stop_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/configs/config_keys.h"

namespace kvorum {
namespace {

using StopResponse = v1::CheckStopResponse;

constexpr int kMaxPartitionsAtRisk = 100;

bool HasOwnMinIsr(const Topic& topic) { return topic.configured_min_insync_replicas > 0; }

// Returns the partition as it would be if its reassignment completed now. That can happen at
// any time between the check and the stop.
Partition AfterReassignment(Partition partition) {
  partition.replicas = Without(partition.replicas, partition.removing);
  partition.isr = Filter(partition.replicas, [&](BrokerId id) {
    return Contains(partition.isr, id) || Contains(partition.adding, id);
  });
  return partition;
}

// One CheckStop request.
class StopCheck {
 public:
  StopCheck(const MetadataImage& image, bool accepts_outage)
      : image_(image), minimums_(image), accepts_outage_(accepts_outage) {}

  absl::StatusOr<StopResponse> Check(const std::set<BrokerId>& stopping) {
    const auto stops = [&stopping](BrokerId id) { return stopping.contains(id); };
    for (const BrokerId broker : stopping) {
      KVORUM_RETURN_IF_ERROR(
          Visit(broker, [&](const Topic& topic, int32_t index, const Partition& partition) {
            const BrokerList stopped = Filter(partition.replicas, stops);
            const bool is_first_visit = broker == *std::min_element(stopped.begin(), stopped.end());
            if (is_first_visit && CheckPartition(topic, index, partition, stopped) &&
                partition.is_reassigning()) {
              KVORUM_MUTANT(StopIgnoresTarget, return);
              CheckPartition(topic, index, AfterReassignment(partition), stopped);
            }
          }));
    }
    return std::move(response_);
  }

  // Puts each broker into the first batch that can take it. Taking the brokers by rack yields at
  // most one batch for each rack if the partitions are spread over the racks.
  absl::StatusOr<StopResponse> PlanRestart() {
    std::set<std::pair<std::string_view, BrokerId>> by_rack;
    for (const auto& [id, broker] : image_.brokers().brokers) {
      by_rack.emplace(broker->rack, id);
    }
    std::map<BrokerId, int> batches;
    for (const auto& [rack, broker] : by_rack) {
      std::set<int> full;
      KVORUM_RETURN_IF_ERROR(Visit(
          broker, [&, id = broker](const Topic& topic, int32_t index, const Partition& partition) {
            NoteFullBatches(topic, index, partition, batches, full);
            if (!partition.removing.empty() && !Contains(partition.removing, id) &&
                partition.replicas.size() > Needed(topic, partition)) {
              NoteFullBatches(topic, index, AfterReassignment(partition), batches, full);
            }
          }));
      int batch = 0;
      while (full.contains(batch)) {
        ++batch;
      }
      batches[broker] = batch;
      (batch < response_.batches_size() ? response_.mutable_batches(batch)
                                        : response_.add_batches())
          ->add_broker_ids(broker.value());
    }
    return std::move(response_);
  }

 private:
  template <typename Visitor>
  absl::Status Visit(BrokerId broker, const Visitor& visit) const {
    absl::Status status;
    image_.topics().VisitHostedBy(
        broker, {}, [&](const Topic& topic, int32_t index, const Partition& partition) {
          if (topic.is_exclusive) {
            return true;  // a node hands these partitions over when it stops
          }
          status = minimums_.CheckKnown(topic);
          visit(topic, index, partition);
          return status.ok();
        });
    return status;
  }

  // Reports the partition and returns false if it cannot do without the `stopped` brokers.
  bool CheckPartition(const Topic& topic, int32_t index, const Partition& partition,
                      const BrokerList& stopped) {
    const size_t others = Without(partition.replicas, stopped).size();
    const BrokerList left =
        Filter(Without(partition.isr, stopped), [this](BrokerId id) { return !IsAboutToStop(id); });
    const size_t needed = Needed(topic, partition);
    if (left.size() >= needed || others == partition.replicas.size()) {
      return true;
    }
    Report(others >= needed ? StopResponse::VERDICT_WAIT : StopResponse::VERDICT_NEVER, topic,
           index, partition, left);
    return false;
  }

  bool IsAboutToStop(BrokerId id) const {
    const Broker* broker = image_.brokers().Find(id);
    return broker == nullptr || !broker->is_active() || broker->is_drained;
  }

  size_t Minimum(const Topic& topic, const Partition& partition) const {
    return std::min(static_cast<size_t>(minimums_.Of(topic)), partition.replicas.size());
  }

  // Returns how many replicas must stay in sync. An accepted outage still stops only one replica.
  size_t Needed(const Topic& topic, const Partition& partition) const {
    return std::min(Minimum(topic, partition),
                    partition.replicas.size() - (accepts_outage_ ? 1 : 0));
  }

  // Adds the batches that cannot stop another replica of `partition` to `full`.
  void NoteFullBatches(const Topic& topic, int32_t index, const Partition& partition,
                       const std::map<BrokerId, int>& batches, std::set<int>& full) {
    const size_t spare = partition.replicas.size() - Needed(topic, partition);
    std::map<int, size_t> counts;
    for (const BrokerId replica : partition.replicas) {
      if (const auto found = batches.find(replica);
          found != batches.end() && ++counts[found->second] >= spare) {
        full.insert(found->second);
      }
    }
    if (spare == 0 && counts.empty()) {
      Report(StopResponse::VERDICT_NEVER, topic, index, partition, {});
    }
  }

  void Report(StopResponse::Verdict verdict, const Topic& topic, int32_t index,
              const Partition& partition, const BrokerList& left) {
    response_.set_partition_count(response_.partition_count() + 1);
    const bool is_worse = verdict > response_.verdict();
    if (response_.partitions_size() == kMaxPartitionsAtRisk) {
      if (!is_worse) {
        return;
      }
      response_.mutable_partitions()->RemoveLast();
    }
    StopResponse::Partition& item = *response_.add_partitions();
    item.set_topic(*topic.name);
    item.set_partition_index(index);
    item.set_verdict(verdict);
    item.set_min_isr(static_cast<int32_t>(Minimum(topic, partition)));
    for (const BrokerId id : partition.replicas) {
      item.add_replicas(id.value());
    }
    for (const BrokerId id : left) {
      item.add_remaining_isr(id.value());
    }
    if (is_worse) {  // the first partition explains the verdict
      response_.set_verdict(verdict);
      response_.mutable_partitions()->SwapElements(0, response_.partitions_size() - 1);
    }
  }

  static StopResponse Yes() {
    StopResponse response;
    response.set_verdict(StopResponse::VERDICT_YES);
    return response;
  }

  const MetadataImage& image_;
  const MinIsrLookup minimums_;
  const bool accepts_outage_;
  StopResponse response_ = Yes();
};

}  // namespace

MinIsrLookup::MinIsrLookup(const MetadataImage& image)
    : is_default_known_(!image.kafka().is_enabled() ||
                        image.configs().Find(
                            {v1::CONFIG_RESOURCE_TYPE_BROKER, "", kMinInsyncReplicas}) != nullptr) {
  for (const auto& [id, broker] : image.brokers().brokers) {
    if (const std::string* value = image.configs().Find(
            {v1::CONFIG_RESOURCE_TYPE_BROKER, std::to_string(id.value()), kMinInsyncReplicas})) {
      highest_of_brokers_ = std::max(
          highest_of_brokers_, static_cast<int32_t>(std::strtol(value->c_str(), nullptr, 10)));
    }
  }
}

absl::Status MinIsrLookup::CheckKnown(const Topic& topic) const {
  if (is_default_known_ || HasOwnMinIsr(topic)) {
    return absl::OkStatus();
  }
  return MakeError(
      ErrorReason::UNSAFE_OPERATION,
      fmt::format("topic {} has no stored min.insync.replicas, and the controller cannot see the "
                  "files of the brokers; store their value with `kvorumctl config set "
                  "--broker-default min.insync.replicas=N`",
                  *topic.name));
}

int32_t MinIsrLookup::Of(const Topic& topic) const {
  return std::max(topic.min_insync_replicas, HasOwnMinIsr(topic) ? 0 : highest_of_brokers_);
}

absl::StatusOr<v1::CheckStopResponse> CheckStop(const MetadataImage& image,
                                                const v1::CheckStopRequest& request) {
  std::set<BrokerId> stopping;
  for (const int32_t id : request.broker_ids()) {
    KVORUM_RETURN_IF_ERROR(CheckBrokerId(id));
    if (image.brokers().Find(BrokerId(id)) == nullptr) {
      return MakeError(ErrorReason::BROKER_ID_NOT_REGISTERED,
                       fmt::format("broker {} is not registered; list the brokers that are", id));
    }
    stopping.insert(BrokerId(id));
  }
  StopCheck check(image, request.accept_outage());
  return stopping.empty() ? check.PlanRestart() : check.Check(stopping);
}

absl::Status CheckSafeToStop(const MetadataImage& image, BrokerId broker, bool accepts_outage) {
  KVORUM_ASSIGN_OR_RETURN(const StopResponse answer,
                          StopCheck(image, accepts_outage).Check({broker}));
  if (answer.verdict() == StopResponse::VERDICT_YES) {
    return absl::OkStatus();
  }
  const StopResponse::Partition& first = answer.partitions(0);
  return MakeError(
      ErrorReason::UNSAFE_OPERATION,
      fmt::format("stopping broker {} would leave {} partitions below their minimum ISR, such as "
                  "{}:{}; {}",
                  broker, answer.partition_count(), first.topic(), first.partition_index(),
                  answer.verdict() == StopResponse::VERDICT_WAIT
                      ? "retry when the other replicas are in sync and undrained"
                      : "raise its replication factor, or accept the outage"));
}

}  // namespace kvorum
