#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/random.h"
#include "server/base/time.h"
#include "server/metadata/acls/authorizer.h"
#include "server/metadata/limits.h"
#include "server/metadata/metadata_image.h"
#include "server/metadata/metadata_level.h"

namespace kvorum {

class RequiredPermissions;
class ShardReports;
class SizeReports;
struct ActiveBrokers;
struct AccessPolicy;

// Soft state of the active controller about brokers, never in records (KIP-631). Implemented by the
// controller; loop thread only.
class BrokerLiveness {
 public:
  virtual ~BrokerLiveness() = default;

  // True while the broker's last heartbeat is younger than the session timeout.
  virtual bool HasLiveSession(BrokerId broker) const = 0;
  // True if that session's process is known to be gone, and nothing was heard of it since.
  virtual bool IsKnownGone(BrokerId /*broker*/) const { return false; }
  // Exclusive end of what the broker said it has applied; nullopt: unknown.
  virtual std::optional<Offset> AppliedOffset(BrokerId broker) const = 0;
  virtual std::optional<int64_t> HeartbeatAgeMs(BrokerId broker) const = 0;
  // What the broker last said it could not apply; empty: nothing.
  virtual std::string LastRejection(BrokerId broker) const = 0;
  // Returns the delay of the Kafka listener if it is overloaded, and otherwise zero.
  virtual Duration ListenerOverload() const { return {}; }
  // Returns the value of BrokerInfo.early_fencing.
  virtual std::string EarlyFencingOf(BrokerId /*broker*/) const { return {}; }
  // The broker is held back, and has said how far all its logs go.
  virtual bool HasToldLogEnds(BrokerId /*broker*/) const { return false; }
  // Returns true if the broker's last report was behind the lag target.
  virtual bool IsLagging(BrokerId /*broker*/) const { return false; }
  // Returns true if the broker has rejected a record and has applied nothing since.
  virtual bool IsRejecting(BrokerId /*broker*/) const { return false; }
  // Returns true if another process was recently refused because this broker's session is live.
  virtual bool HasRival(BrokerId /*broker*/) const { return false; }
  // Returns true if the broker is alive and has applied a record of this controller's epoch.
  virtual bool FollowsLeader(BrokerId broker) const { return HasLiveSession(broker); }
  // Returns why running brokers cannot register or fetch.
  virtual std::map<BrokerId, std::string> Refusals() const { return {}; }
  // Returns the ids of the brokers that a closed Kafka listener has recently found running. Returns
  // nullopt if it has found none, but has not looked for long enough.
  virtual std::optional<std::vector<int32_t>> RunningKafkaBrokers() const { return std::nullopt; }
};

// The controller's settings that decide which commands are allowed.
struct CommandPolicy {
  bool allows_topic_deletion = true;
  bool has_remote_storage = false;  // the Kafka brokers have tiered storage configured
  // The defaults and bounds of configs from a Kafka controller's file. Null if there is no file.
  std::shared_ptr<const std::map<std::string, std::string, std::less<>>> static_configs = nullptr;
  Duration max_lease = std::chrono::seconds(30);
  // The range from which tenants can have ports. Both are 0 if there is none.
  int32_t first_tenant_port = 0;
  int32_t last_tenant_port = 0;
  bool is_etcd_plaintext = false;      // this controller has an etcd listener without TLS
  bool has_etcd_certificates = false;  // it has a directory for the ports' own certificates
  // If set, it fails for a change of broker configs that this controller cannot apply to itself.
  std::function<absl::Status(const ConfigsImage& before, const ConfigsImage& after)>
      check_own_configs = nullptr;
  // Returns cryptographically secure random bytes. It is null in tests that repeat from a seed.
  std::string (*secure_bytes)() = nullptr;
};

// The effects of one command that are not records.
struct CommandAccount {
  // Charges created or deleted partitions to the caller's quota. It is null if there is no quota.
  std::function<absl::Status(int32_t partitions)> charge_mutations;
  // One message for each accepted item that violates a policy in warning mode.
  std::vector<std::string> policy_warnings = {};
  // One message for each topic whose creation a policy has refused.
  std::vector<std::string> refused_creations = {};
};

// What a mutating command may look at. Borrowed for the call.
struct CommandContext {
  const MetadataImage& image;  // `latest`: with everything appended so far
  Offset next_offset;          // what the first record of this command will get
  int64_t wall_ms = 0;         // Unix milliseconds; for records that carry a time
  Random& random;              // for topic ids and placement
  const BrokerLiveness& liveness;
  // All of them, for what the whole quorum must understand. Few commands ask, so it is a question.
  std::function<std::vector<VoterLevels>()> voters;
  MetadataLimits limits = {};
  uint64_t generation = 0;          // of the cluster
  std::string_view principal = {};  // who asks; empty: not known
  CommandPolicy policy = {};
  const AccessPolicy* access = nullptr;  // null means that authorization is off
  const Caller* caller = nullptr;        // null if the caller is not authenticated
  CommandAccount* account = nullptr;
  const SizeReports* sizes = nullptr;  // null if no sizes are known
  // If set, it takes the first excess over a limit of entries, and the write proceeds. A
  // transaction uses this, because only its net growth counts.
  absl::Status* entry_excess = nullptr;
  // Returns the records that assign an exclusive topic. If it is null, a drain moves none of them.
  std::vector<v1::MetadataRecord> (*assign_owners)(const Topic&, const ActiveBrokers&) = nullptr;
};

// Decided facts and the reply, whose header is the node's to fill. Without records the reply waits
// for everything appended so far, since it was decided on it.
template <typename Response>
struct CommandResult {
  std::vector<v1::MetadataRecord> records;
  Response response;
  // True: the records are one commit and fit one batch. False: they may be cut at any point
  // (SplitIntoBatches), each prefix being a valid state.
  bool is_atomic = true;
};

// What a read may look at. Borrowed for the call.
struct QueryContext {
  const MetadataImage& image;
  const BrokerLiveness* liveness = nullptr;  // null where it is not known (standbys)
  const Authorizer* viewer = nullptr;        // whom lists show only what it may see; null: all
  const std::map<int, absl::Status>* refused = nullptr;  // items, by index; null: none
  const ShardReports* shards = nullptr;  // null on a follower
  uint64_t generation = 0;               // of the cluster

  bool Shows(v1::AclOperation operation, v1::AclResourceType type, std::string_view name) const {
    return viewer == nullptr || viewer->Allows(operation, type, name);
  }
};

// The commands and queries are overload sets over the request type, one function each, in
// */*_commands.h; commands.h includes them all:
//   absl::StatusOr<CommandResult<v1::PutEntryResponse>> Execute(const CommandContext&,
//                                                               const v1::PutEntryRequest&);
//   absl::StatusOr<v1::GetEntryResponse> Query(const QueryContext&, const v1::GetEntryRequest&);
// Pure: the image, the request and the random stream decide. An error appends nothing.
//
// Beside each Execute stands whether its request may make the metadata larger, and so is refused
// while too few disks have room. What keeps the cluster running, and what makes room, never does:
//   bool MayGrow(const v1::PutEntryRequest&, const MetadataImage&);

}  // namespace kvorum
