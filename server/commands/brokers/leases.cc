#include "server/commands/brokers/leases.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum {

absl::StatusOr<v1::LeaseRecord> PlanLease(
    const CommandContext& context, const google::protobuf::RepeatedPtrField<std::string>& topics,
    const google::protobuf::Duration& duration, Duration longest, double capacity) {
  constexpr double kLowestCapacity = 0.001;
  constexpr double kHighestCapacity = 1'000'000;
  const bool is_in_range = capacity >= kLowestCapacity && capacity <= kHighestCapacity;
  if (capacity != 0 && !is_in_range) {
    return InvalidRequest(fmt::format("the capacity must be from {} to {}, or 0 for none",
                                      kLowestCapacity, kHighestCapacity));
  }
  if (context.image.kafka().is_enabled()) {
    return InvalidRequest("a Kafka cluster has no exclusive topics; use a separate cluster");
  }
  if (topics.size() > kMaxTopicsPerLease) {
    return InvalidRequest(
        fmt::format("a node can serve at most {} exclusive topics", kMaxTopicsPerLease));
  }
  for (const std::string& name : topics) {
    KVORUM_RETURN_IF_ERROR(ValidateTopicName(name));
    if (const Topic* topic = context.image.topics().Find(name);
        topic != nullptr && !topic->is_exclusive) {
      return InvalidRequest(fmt::format(
          "topic '{}' is replicated; create it with --exclusive, or serve it with a ReplicatedNode",
          name));
    }
  }
  KVORUM_ASSIGN_OR_RETURN(const Duration length,
                          ParseDurationField("lease", duration, std::chrono::seconds(1),
                                             std::chrono::floor<std::chrono::seconds>(longest)));
  v1::LeaseRecord lease;
  lease.set_duration_ms(std::chrono::ceil<std::chrono::milliseconds>(length).count());
  lease.set_generation(context.generation);
  if (is_in_range) {
    lease.set_capacity(capacity);
  }
  const std::set<std::string> sorted(topics.begin(), topics.end());
  lease.mutable_topics()->Assign(sorted.begin(), sorted.end());
  return lease;
}

bool Serves(const v1::LeaseRecord& lease, const Topic& topic) {
  return std::binary_search(lease.topics().begin(), lease.topics().end(), *topic.name);
}

double DefaultCapacity(const MetadataImage& image, const Topic& topic) {
  double total = 0;
  int count = 0;
  for (const auto& [epoch, lease] : image.claims().leases) {
    if (lease->capacity() > 0 && Serves(*lease, topic)) {
      total += lease->capacity();
      ++count;
    }
  }
  return count == 0 ? 1 : total / count;
}

const Broker* FindHolder(const MetadataImage& image, const v1::LeaseRecord& lease) {
  const Broker* broker = image.brokers().Find(BrokerId(lease.broker_id()));
  return broker != nullptr && broker->epoch.value() == lease.broker_epoch() ? broker : nullptr;
}

std::string NameOfNode(const MetadataImage& image, BrokerId id) {
  const Broker* broker = image.brokers().Find(id);
  return broker == nullptr || broker->name.empty() ? fmt::format("broker {}", id) : broker->name;
}

}  // namespace kvorum
