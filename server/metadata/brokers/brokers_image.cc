#include "server/metadata/brokers/brokers_image.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"

namespace kvorum {
namespace {

uint64_t HashOf(const Broker& broker) {
  return EntityHash(v1::MetadataRecord::kRegisterBroker, broker.ToRecord());
}

// The registration that `record` speaks of.
template <typename Record>
const Broker& CheckedFind(const BrokersImage& image, const Record& record, Offset offset) {
  const Broker* broker = image.Find(BrokerId{record.broker_id()});
  KVORUM_CHECK(broker != nullptr, "offset {}: not registered: {}", offset,
               record.ShortDebugString());
  KVORUM_CHECK(broker->epoch == BrokerEpoch{record.broker_epoch()},
               "offset {}: broker epoch is {}: {}", offset, broker->epoch,
               record.ShortDebugString());
  return *broker;
}

// The ids in `dirs`, which must be such.
template <typename Record>
std::vector<Uuid> CheckedDirs(const google::protobuf::RepeatedPtrField<std::string>& dirs,
                              const Record& record, Offset offset) {
  std::vector<Uuid> ids;
  for (const std::string& dir : dirs) {
    const std::optional<Uuid> id = Uuid::FromBytes(dir);
    KVORUM_CHECK(id.has_value(), "offset {}: {}", offset, record.ShortDebugString());
    ids.push_back(*id);
  }
  return ids;
}

void Forget(const Broker& broker, BrokersImage& image) {
  image.state_hash -= HashOf(broker);
  for (const Uuid& dir : broker.log_dirs) {
    image.by_log_dir.Erase(dir);
  }
}

void Replace(std::shared_ptr<const Broker> broker, Offset offset, BrokersImage& image) {
  KVORUM_CHECK(!broker->is_fenced || !broker->in_controlled_shutdown,
               "offset {}: broker {} is fenced and in controlled shutdown", offset, broker->id);
  if (const Broker* current = image.Find(broker->id)) {
    Forget(*current, image);
  }
  image.state_hash += HashOf(*broker);
  for (const Uuid& dir : broker->log_dirs) {
    const bool is_new = image.by_log_dir.Insert(dir, broker->id);
    KVORUM_CHECK(is_new, "offset {}: log directory {} of broker {} is taken", offset, dir,
                 broker->id);
  }
  const BrokerId id = broker->id;
  image.brokers.Insert(id, std::move(broker));
}

EntityId BrokerEntity(int32_t id) {
  return Hash64(fmt::format("{}", id), v1::MetadataRecord::kRegisterBroker);
}

std::string TextOf(const Broker& broker) {
  std::string text = fmt::format("  broker {} epoch={} incarnation={} {}", broker.id, broker.epoch,
                                 broker.incarnation, broker.is_fenced ? "fenced" : "unfenced");
  if (!broker.rack.empty()) {
    text += fmt::format(" rack={}", broker.rack);
  }
  text += broker.in_controlled_shutdown ? " in_controlled_shutdown" : "";
  text += broker.is_drained ? " drained" : "";
  text += broker.is_ephemeral ? " ephemeral" : "";
  text += broker.name.empty() ? "" : fmt::format(" name={:?}", broker.name);
  for (const std::string& topic : broker.topics) {
    text += fmt::format(" topic={:?}", topic);
  }
  for (const Uuid& dir : broker.log_dirs) {
    const bool is_cordoned =
        broker.cordoned_log_dirs.has_value() && Contains(*broker.cordoned_log_dirs, dir);
    text += fmt::format(" log_dir={}{}{}", dir, broker.IsOnline(dir) ? "" : "(offline)",
                        is_cordoned ? "(cordoned)" : "");
  }
  for (const v1::Endpoint& endpoint : broker.endpoints) {
    text += fmt::format(" {}={}:{}", endpoint.name(), endpoint.host(), endpoint.port());
  }
  for (const v1::SupportedFeature& feature : broker.features) {
    text += fmt::format(" {}={}-{}", feature.name(), feature.min_level(), feature.max_level());
  }
  return text + "\n";
}

// Of a registration, or a change of one.
template <typename Record>
std::string_view StateOf(const Record& broker) {
  if (broker.fenced()) {
    return "fenced";
  }
  if (broker.in_controlled_shutdown()) {
    return "in controlled shutdown";
  }
  return broker.drained() ? "drained" : "active";
}

template <typename Record>
v1::ThingChange ChangeOfBroker(const Record& record, v1::ThingChange::Effect effect) {
  v1::ThingChange change =
      MakeChange(v1::THING_KIND_BROKER, effect, std::to_string(record.broker_id()));
  if constexpr (requires { record.fenced(); }) {
    change.set_state(std::string(StateOf(record)));
  }
  return change;
}

}  // namespace

void BrokersImage::Replay(const v1::RegisterBrokerRecord& record, Offset offset) {
  const std::optional<Uuid> incarnation = Uuid::FromBytes(record.incarnation_id());
  KVORUM_CHECK(record.broker_id() >= 0, "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(incarnation.has_value(), "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(!incarnation->is_zero(), "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(record.broker_epoch() >= 0, "offset {}: {}", offset, record.ShortDebugString());
  // Below its own offset when the same incarnation registers again, and in snapshots.
  KVORUM_CHECK(record.broker_epoch() <= offset.value(), "offset {}: {}", offset,
               record.ShortDebugString());
  const BrokerId id{record.broker_id()};
  const BrokerEpoch epoch{record.broker_epoch()};
  if (const Broker* current = Find(id)) {
    const bool is_same = current->incarnation == *incarnation;
    KVORUM_CHECK(is_same ? epoch == current->epoch : epoch > current->epoch,
                 "offset {}: broker epoch is {}: {}", offset, current->epoch,
                 record.ShortDebugString());
  }
  auto broker = std::make_shared<Broker>();
  broker->id = id;
  broker->incarnation = *incarnation;
  broker->epoch = epoch;
  broker->endpoints.assign(record.endpoints().begin(), record.endpoints().end());
  broker->rack = record.rack();
  broker->topics.assign(record.topics().begin(), record.topics().end());
  broker->name = record.name();
  broker->is_ephemeral = record.ephemeral();
  broker->features.assign(record.features().begin(), record.features().end());
  broker->is_fenced = record.fenced();
  broker->log_dirs = CheckedDirs(record.log_dirs(), record, offset);
  broker->offline_log_dirs = CheckedDirs(record.offline_log_dirs(), record, offset);
  if (record.has_cordoned_log_dirs()) {
    broker->cordoned_log_dirs = CheckedDirs(record.cordoned_log_dirs().ids(), record, offset);
  }
  broker->in_controlled_shutdown = record.in_controlled_shutdown();
  broker->is_drained = record.drained();
  Replace(std::move(broker), offset, *this);
}

void BrokersImage::Replay(const v1::UnregisterBrokerRecord& record, Offset offset) {
  Forget(CheckedFind(*this, record, offset), *this);
  brokers.Erase(BrokerId{record.broker_id()});
}

void BrokersImage::Replay(const v1::BrokerRegistrationChangeRecord& record, Offset offset) {
  auto broker = std::make_shared<Broker>(CheckedFind(*this, record, offset));
  broker->is_fenced = record.fenced();
  broker->in_controlled_shutdown = record.in_controlled_shutdown();
  broker->is_drained = record.drained();
  broker->offline_log_dirs = CheckedDirs(record.offline_log_dirs(), record, offset);
  if (record.has_cordoned_log_dirs()) {
    broker->cordoned_log_dirs = CheckedDirs(record.cordoned_log_dirs().ids(), record, offset);
  }
  Replace(std::move(broker), offset, *this);
}

v1::RegisterBrokerRecord Broker::ToRecord() const {
  v1::RegisterBrokerRecord record;
  record.set_broker_id(id.value());
  record.set_incarnation_id(incarnation.ToBytes());
  record.set_broker_epoch(epoch.value());
  for (const v1::Endpoint& endpoint : endpoints) {
    *record.add_endpoints() = endpoint;
  }
  record.set_rack(rack);
  record.mutable_topics()->Assign(topics.begin(), topics.end());
  record.set_name(name);
  record.set_ephemeral(is_ephemeral);
  record.set_fenced(is_fenced);
  record.mutable_features()->Assign(features.begin(), features.end());
  for (const Uuid& dir : log_dirs) {
    record.add_log_dirs(dir.ToBytes());
  }
  record.set_in_controlled_shutdown(in_controlled_shutdown);
  record.set_drained(is_drained);
  for (const Uuid& dir : offline_log_dirs) {
    record.add_offline_log_dirs(dir.ToBytes());
  }
  if (cordoned_log_dirs.has_value()) {
    v1::LogDirList& cordoned = *record.mutable_cordoned_log_dirs();
    for (const Uuid& dir : *cordoned_log_dirs) {
      cordoned.add_ids(dir.ToBytes());
    }
  }
  return record;
}

bool Broker::IsOnline(const Uuid& directory) const {
  return directory.is_zero() ||
         (Contains(log_dirs, directory) && !Contains(offline_log_dirs, directory));
}

bool Broker::IsCordoned() const {
  return cordoned_log_dirs.has_value() && !cordoned_log_dirs->empty() &&
         std::all_of(log_dirs.begin(), log_dirs.end(), [this](const Uuid& dir) {
           return Contains(*cordoned_log_dirs, dir) || Contains(offline_log_dirs, dir);
         });
}

BrokersImage::Cursor BrokersImage::Records() const {
  return {brokers, [](const auto& entry, v1::MetadataRecord& record) {
            *record.mutable_register_broker() = entry.value->ToRecord();
          }};
}

std::string BrokersImage::ToText() const {
  std::string text;
  for (const auto& [id, broker] : brokers) {
    text += TextOf(*broker);
  }
  return text;
}

EntityId EntityOf(const v1::RegisterBrokerRecord& record) {
  return BrokerEntity(record.broker_id());
}
EntityId EntityOf(const v1::UnregisterBrokerRecord& record) {
  return BrokerEntity(record.broker_id());
}
EntityId EntityOf(const v1::BrokerRegistrationChangeRecord& record) {
  return BrokerEntity(record.broker_id());
}

v1::ThingChange ChangeOf(const v1::RegisterBrokerRecord& record) {
  return ChangeOfBroker(record, v1::ThingChange::EFFECT_MADE);
}
v1::ThingChange ChangeOf(const v1::UnregisterBrokerRecord& record) {
  return ChangeOfBroker(record, v1::ThingChange::EFFECT_REMOVED);
}
v1::ThingChange ChangeOf(const v1::BrokerRegistrationChangeRecord& record) {
  return ChangeOfBroker(record, v1::ThingChange::EFFECT_CHANGED);
}

absl::Status CheckBrokerEpoch(const BrokersImage& brokers, BrokerId id, BrokerEpoch epoch) {
  const Broker* broker = brokers.Find(id);
  if (broker == nullptr) {
    return MakeError(ErrorReason::BROKER_ID_NOT_REGISTERED,
                     fmt::format("broker {} is not registered; register it first", id));
  }
  if (broker->epoch != epoch) {
    return MakeError(ErrorReason::STALE_BROKER_EPOCH,
                     fmt::format("broker {} has epoch {} but {} was sent; another process has "
                                 "registered as it, or this one must register again",
                                 id, broker->epoch, epoch));
  }
  return absl::OkStatus();
}

}  // namespace kvorum
