#include "server/controller/stalled_brokers.h"

namespace kvorum::controller {

std::vector<v1::MetadataRecord> UpdateStalledBrokers(const MetadataImage& image,
                                                     const BrokerSessions& sessions,
                                                     BrokerId broker, bool has_opted_in) {
  const bool is_tracked = image.kafka().is_enabled() || has_opted_in;
  if (!is_tracked && image.brokers().stalled.empty()) {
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
  const bool is_new = is_tracked && image.brokers().IsActive(broker) &&
                      !image.brokers().IsStalled(broker) && sessions.IsStalled(broker);
  if (is_new) {
    auto& added = *next.add_brokers();
    added.set_broker_id(broker.value());
    added.set_applied_offset(applied);
  } else if (next.brokers_size() == stored.brokers_size()) {
    return {};
  }
  return {record};
}

}  // namespace kvorum::controller
