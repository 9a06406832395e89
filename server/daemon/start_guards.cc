#include "server/daemon/start_guards.h"

#include <set>
#include <string_view>
#include <vector>

#include "server/commands/tenants/tenant_credentials.h"
#include "server/config/safe_defaults.h"
#include "server/metadata/record_codec.h"
#include "server/offline/offline_replica.h"

namespace kvorum {
namespace {

bool StoresCredentials(Storage& storage, const RecoveredState& state) {
  std::set<TenantId> with_credentials;
  const auto note = [&](const v1::MetadataRecord& record) {
    if (record.has_tenant() && HasCredential(record.tenant())) {
      with_credentials.insert(TenantId(record.tenant().id()));
    } else if (record.has_tenant()) {
      with_credentials.erase(TenantId(record.tenant().id()));
    }
  };
  // The node handles damaged data itself, and checks the credentials again once it has caught up.
  ForEachStoredPayload(storage, state, [&](std::string_view payload) {
    return VisitRecords(payload, note);
  }).IgnoreError();
  return !with_credentials.empty();
}

}  // namespace

absl::Status CheckSettingsFitData(const ServerConfig& config, const MetaProperties& properties,
                                  Storage& storage, const RecoveredState& state) {
  const raft::VoterSet voters = VotersOf(properties, state);
  std::vector<HostPort> addresses;
  for (const auto& [id, voter] : voters.voters()) {
    addresses.push_back({voter.address.host, voter.address.port});
  }
  if (absl::Status status = CheckListenersReach(config, addresses); !status.ok()) {
    return status;
  }
  // A Kafka cluster has no tenants, and its metadata can take long to read.
  return IsExposed(config) && !config.kafka_listener.has_value() &&
                 StoresCredentials(storage, state)
             ? ExposedControllerError("this controller")
             : absl::OkStatus();
}

}  // namespace kvorum
