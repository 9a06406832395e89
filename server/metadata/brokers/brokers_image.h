#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/common.pb.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/base/uuid.h"
#include "server/metadata/common/domain.h"

namespace kvorum {

// Kafka's id for a log directory that is offline and whose own id is unknown.
inline constexpr Uuid kLostLogDir{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2}};

inline bool Contains(const std::vector<Uuid>& log_dirs, const Uuid& id) {
  return std::find(log_dirs.begin(), log_dirs.end(), id) != log_dirs.end();
}

// One registered broker: the process that said it is `id`. Immutable once shared; any thread.
struct Broker {
  BrokerId id;
  Uuid incarnation;
  BrokerEpoch epoch;  // offset of the registration of this incarnation
  std::vector<v1::Endpoint> endpoints;
  std::string rack;                            // empty: none
  std::vector<v1::SupportedFeature> features;  // by name
  std::vector<Uuid> log_dirs;                  // none: the broker does not tell
  std::vector<Uuid> offline_log_dirs;
  std::optional<std::vector<Uuid>> cordoned_log_dirs;  // nullopt until the broker reports some
  std::vector<std::string> topics;                     // sorted; see RegisterBrokerRequest
  std::string name;
  bool is_ephemeral = false;
  bool is_fenced = true;
  // Unfenced, on its way out: serves its clients, but may neither lead nor join in-sync replicas.
  bool in_controlled_shutdown = false;
  bool is_drained = false;  // by an operator: leads where nobody else can, gets no new replicas

  // Active brokers may lead partitions and join their in-sync replicas.
  bool is_active() const { return !is_fenced && !in_controlled_shutdown; }
  // Returns true if `directory`, a value of Partition::DirectoryOf, can hold a working replica.
  bool IsOnline(const Uuid& directory) const;
  // Returns true if the broker has cordoned all its online directories (KIP-1066).
  bool IsCordoned() const;

  // The record that creates this broker as it is.
  v1::RegisterBrokerRecord ToRecord() const;
};

// All registered brokers.
struct BrokersImage {
  PersistentMap<BrokerId, std::shared_ptr<const Broker>> brokers;
  PersistentMap<Uuid, BrokerId> by_log_dir;
  uint64_t state_hash = 0;
  // Mirrors StalledBrokersRecord for placement and elections, and is not in the state hash.
  std::set<BrokerId> stalled;
  std::set<BrokerId> removing;  // mirrors BalanceRecord.removals in the same way

  bool IsStalled(BrokerId id) const { return stalled.contains(id); }
  // nullptr if `id` is not registered.
  const Broker* Find(BrokerId id) const {
    const auto* found = brokers.Find(id);
    return found == nullptr ? nullptr : found->get();
  }

  bool IsActive(BrokerId id) const {
    const Broker* broker = Find(id);
    return broker != nullptr && broker->is_active();
  }

  void Replay(const v1::RegisterBrokerRecord& record, Offset offset);
  void Replay(const v1::UnregisterBrokerRecord& record, Offset offset);
  void Replay(const v1::BrokerRegistrationChangeRecord& record, Offset offset);

  using Cursor = MapCursor<decltype(brokers)>;
  Cursor Records() const;
  std::string ToText() const;
};

// A broker.
EntityId EntityOf(const v1::RegisterBrokerRecord& record);
EntityId EntityOf(const v1::UnregisterBrokerRecord& record);
EntityId EntityOf(const v1::BrokerRegistrationChangeRecord& record);

v1::ThingChange ChangeOf(const v1::RegisterBrokerRecord& record);
v1::ThingChange ChangeOf(const v1::UnregisterBrokerRecord& record);
v1::ThingChange ChangeOf(const v1::BrokerRegistrationChangeRecord& record);

// OK if `epoch` is that of the broker's present registration. Else BROKER_ID_NOT_REGISTERED or
// STALE_BROKER_EPOCH.
absl::Status CheckBrokerEpoch(const BrokersImage& brokers, BrokerId id, BrokerEpoch epoch);

}  // namespace kvorum
