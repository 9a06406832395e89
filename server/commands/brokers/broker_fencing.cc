#include "server/commands/brokers/broker_fencing.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>

#include "server/base/errors.h"
#include "server/commands/entries/owned_entries.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/kafka_features.h"
#include "server/metadata/restored_image.h"

namespace kvorum {
namespace {

// The record that makes `broker` what it is with `change` made to it.
template <typename Change>
v1::MetadataRecord RegistrationChange(const Broker& broker, Change change) {
  v1::MetadataRecord record;
  v1::BrokerRegistrationChangeRecord& state = *record.mutable_broker_registration_change();
  state.set_broker_id(broker.id.value());
  state.set_broker_epoch(broker.epoch.value());
  state.set_fenced(broker.is_fenced);
  state.set_in_controlled_shutdown(broker.in_controlled_shutdown);
  state.set_drained(broker.is_drained);
  for (const Uuid& dir : broker.offline_log_dirs) {
    state.add_offline_log_dirs(dir.ToBytes());
  }
  change(state);
  return record;
}

// Returns the broker's directories that `ids` names, in the order of its registration.
std::vector<Uuid> RegisteredAmong(const Broker& broker,
                                  const google::protobuf::RepeatedPtrField<std::string>& ids) {
  std::vector<Uuid> named = broker.log_dirs;
  std::erase_if(named, [&ids](const Uuid& dir) {
    return std::find(ids.begin(), ids.end(), dir.bytes()) == ids.end();
  });
  return named;
}

void SetLogDirs(const std::vector<Uuid>& dirs,
                google::protobuf::RepeatedPtrField<std::string>& ids) {
  ids.Clear();
  for (const Uuid& dir : dirs) {
    ids.Add(dir.ToBytes());
  }
}

void AppendAll(std::vector<v1::MetadataRecord> more, std::vector<v1::MetadataRecord>& records) {
  records.insert(records.end(), std::make_move_iterator(more.begin()),
                 std::make_move_iterator(more.end()));
}

}  // namespace

bool IsCaughtUp(const Broker& broker, Offset applied_offset) {
  return applied_offset.value() > broker.epoch.value();
}

bool MayUnfence(const MetadataImage& image, BrokerId id) {
  if (const Broker* broker = image.brokers().Find(id);
      broker != nullptr && image.kafka().is_enabled() && !IsKafkaBroker(*broker)) {
    return false;  // it registered before Kafka was enabled
  }
  const std::string resource = fmt::format("{}", id);
  const std::string* own =
      image.configs().Find({v1::CONFIG_RESOURCE_TYPE_BROKER, resource, kUnfenceEnable});
  return own != nullptr ? *own == "true" : !AreBrokersHeldBack(image.configs());
}

SweepStep FenceBroker(const MetadataImage& image, BrokerId id, const PartitionKey& from,
                      size_t max_changes) {
  const Broker* broker = image.brokers().Find(id);
  if (broker == nullptr || broker->is_fenced) {
    return {.is_done = true};
  }
  SweepStep step = RemoveFromIsrs(image, id, Departure::kClean, from, max_changes);
  if (step.is_done) {
    AppendAll(RemoveOwnedEntries(image, id), step.records);
    step.records.push_back(
        RegistrationChange(*broker, [](v1::BrokerRegistrationChangeRecord& state) {
          state.set_fenced(true);
          state.set_in_controlled_shutdown(false);
        }));
  }
  return step;
}

std::vector<v1::MetadataRecord> FenceBroker(const MetadataImage& image, BrokerId id) {
  return FenceBroker(image, id, PartitionKey(), SIZE_MAX).records;
}

std::vector<v1::MetadataRecord> UnfenceBroker(const MetadataImage& image, BrokerId id) {
  const Broker* broker = image.brokers().Find(id);
  if (broker == nullptr || !broker->is_fenced) {
    return {};
  }
  std::vector<v1::MetadataRecord> records = {RegistrationChange(
      *broker, [](v1::BrokerRegistrationChangeRecord& state) { state.set_fenced(false); })};
  AppendAll(ElectWhereLeaderless(image, id), records);
  return records;
}

std::vector<v1::MetadataRecord> BeginControlledShutdown(const MetadataImage& image, BrokerId id) {
  const Broker* broker = image.brokers().Find(id);
  if (broker == nullptr || broker->is_fenced) {
    return {};
  }
  std::vector<v1::MetadataRecord> records;
  if (!broker->in_controlled_shutdown) {
    records.push_back(RegistrationChange(*broker, [](v1::BrokerRegistrationChangeRecord& state) {
      state.set_in_controlled_shutdown(true);
    }));
  } else if (image.topics().LoadOf(id).in_sync == 0) {
    return {};
  }
  AppendAll(RemoveFromIsrs(image, id, Departure::kClean), records);
  return records;
}

std::vector<v1::MetadataRecord> RemoveRegistration(const MetadataImage& image,
                                                   const Broker& broker) {
  std::vector<v1::MetadataRecord> records = EndIncarnation(image, broker, {}, Departure::kUnclean);
  AppendAll(RemoveOwnedEntries(image, broker.id), records);
  v1::UnregisterBrokerRecord& record = *records.emplace_back().mutable_unregister_broker();
  record.set_broker_id(broker.id.value());
  record.set_broker_epoch(broker.epoch.value());
  return records;
}

std::vector<v1::MetadataRecord> DrainBroker(const MetadataImage& image, BrokerId id) {
  const Broker& broker = *image.brokers().Find(id);
  std::vector<v1::MetadataRecord> records;
  if (!broker.is_drained) {
    records.push_back(RegistrationChange(
        broker, [](v1::BrokerRegistrationChangeRecord& state) { state.set_drained(true); }));
  }
  AppendAll(MoveLeadersAway(image, id), records);
  return records;
}

std::vector<v1::MetadataRecord> UndrainBroker(const MetadataImage& image, BrokerId id) {
  const Broker& broker = *image.brokers().Find(id);
  if (!broker.is_drained) {
    return {};
  }
  return {RegistrationChange(
      broker, [](v1::BrokerRegistrationChangeRecord& state) { state.set_drained(false); })};
}

absl::StatusOr<std::vector<Uuid>> OfflineLogDirsAfter(const MetadataImage& image,
                                                      const v1::HeartbeatRequest& heartbeat) {
  const Broker& broker = *image.brokers().Find(BrokerId(heartbeat.broker_id()));
  const std::vector<Uuid> reported = RegisteredAmong(broker, heartbeat.offline_log_dirs());
  if (image.kafka().is_enabled()) {
    std::vector<Uuid> offline = broker.log_dirs;
    std::erase_if(
        offline, [&](const Uuid& dir) { return broker.IsOnline(dir) && !Contains(reported, dir); });
    return offline;
  }
  for (const std::string& dir : heartbeat.offline_log_dirs()) {
    if (!Contains(reported, Uuid::FromBytes(dir).value_or(Uuid()))) {
      return InvalidRequest(
          fmt::format("offline_log_dirs has an id of {} bytes that broker {} did not register; "
                      "use the ids of its registration",
                      dir.size(), broker.id));
    }
  }
  return reported;
}

SweepStep SetOfflineLogDirs(const MetadataImage& image, BrokerId id,
                            const std::vector<Uuid>& offline, const PartitionKey& from,
                            size_t max_changes) {
  const Broker& broker = *image.brokers().Find(id);
  if (broker.offline_log_dirs == offline) {
    return {.is_done = true};
  }
  const bool is_kafka = image.kafka().is_enabled();
  SweepStep step = is_kafka ? RemoveDirectoriesFromIsrs(image, id, offline, from, max_changes)
                            : SweepStep{.is_done = true};
  if (step.is_done) {
    step.records.push_back(
        RegistrationChange(broker, [&](v1::BrokerRegistrationChangeRecord& state) {
          SetLogDirs(offline, *state.mutable_offline_log_dirs());
          if (is_kafka) {
            SetLogDirs(broker.log_dirs, *state.mutable_log_dirs());
          }
        }));
  }
  return step;
}

std::vector<v1::MetadataRecord> SetOfflineLogDirs(const MetadataImage& image, BrokerId id,
                                                  const std::vector<Uuid>& offline) {
  return SetOfflineLogDirs(image, id, offline, PartitionKey(), SIZE_MAX).records;
}

std::vector<v1::MetadataRecord> SetCordonedLogDirs(const MetadataImage& image,
                                                   const v1::HeartbeatRequest& heartbeat) {
  if (!heartbeat.has_cordoned_log_dirs() || !HasKafkaLevel(image, kKafkaCordonLevel)) {
    return {};
  }
  const Broker& broker = *image.brokers().Find(BrokerId(heartbeat.broker_id()));
  const std::vector<Uuid> cordoned = RegisteredAmong(broker, heartbeat.cordoned_log_dirs().ids());
  if (cordoned == broker.cordoned_log_dirs.value_or(std::vector<Uuid>())) {
    return {};
  }
  return {RegistrationChange(broker, [&cordoned](v1::BrokerRegistrationChangeRecord& state) {
    SetLogDirs(cordoned, *state.mutable_cordoned_log_dirs()->mutable_ids());
  })};
}

}  // namespace kvorum
