#include "server/controller/stalled_brokers.h"

#include <algorithm>

namespace kvorum::controller {
namespace {

// If this is false, the fault is more likely in the record or in the controllers.
bool HaveMostAppliedMore(const BrokersImage& brokers, const BrokerSessions& sessions,
                         BrokerId stalled) {
  const std::optional<Offset> lacking =
      std::max(sessions.AppliedOffset(stalled), sessions.RejectedOffset(stalled));
  int active = 0;
  int ahead = 0;
  for (const auto& [id, broker] : brokers.brokers) {
    if (broker->is_active() && !broker->is_ephemeral) {
      ++active;
      ahead += int{!brokers.IsStalled(id) && sessions.AppliedOffset(id) > lacking};
    }
  }
  return 2 * ahead > active;
}

// Returns true if `stalled` is in an ISR whose other members, if any, are stalled too.
bool IsLastInSync(const MetadataImage& image, BrokerId stalled) {
  bool is_last = false;
  image.topics().VisitHostedBy(
      stalled, PartitionKey(), [&](const Topic& topic, int32_t, const Partition& partition) {
        is_last = !topic.is_exclusive && Contains(partition.isr, stalled) &&
                  std::ranges::all_of(partition.isr,
                                      [&](BrokerId id) { return image.brokers().IsStalled(id); });
        return !is_last;
      });
  return is_last;
}

}  // namespace

std::vector<v1::MetadataRecord> UpdateStalledBrokers(const MetadataImage& image,
                                                     const BrokerSessions& sessions,
                                                     BrokerId broker) {
  const bool is_new = (sessions.IsStalled(broker) || sessions.IsRejecting(broker)) &&
                      image.brokers().IsActive(broker) && !image.brokers().IsStalled(broker);
  if (!is_new && image.brokers().stalled.empty()) {
    return {};
  }
  const int64_t applied = sessions.AppliedOffset(broker).value_or(Offset(0)).value();
  const v1::StalledBrokersRecord& stored = image.kafka().stalled_brokers();
  v1::MetadataRecord record;
  v1::StalledBrokersRecord& next = *record.mutable_stalled_brokers();
  for (const auto& listed : stored.brokers()) {
    const BrokerId id(listed.broker_id());
    if (image.brokers().Find(id) != nullptr &&
        (id != broker || listed.applied_offset() == applied)) {
      *next.add_brokers() = listed;
    }
  }
  if (is_new) {
    auto& added = *next.add_brokers();
    added.set_broker_id(broker.value());
    added.set_applied_offset(applied);
  } else if (next.brokers_size() == stored.brokers_size()) {
    return {};
  }
  return {record};
}

bool ShouldFenceStalled(const MetadataImage& image, const BrokerSessions& sessions,
                        BrokerId broker) {
  return sessions.IsStalledForASession(broker) && !image.kafka().is_enabled() &&
         image.brokers().IsStalled(broker) &&
         HaveMostAppliedMore(image.brokers(), sessions, broker) && !IsLastInSync(image, broker);
}

}  // namespace kvorum::controller
