#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/raft.pb.h"
#include "server/base/budget.h"
#include "server/base/one_way_flag.h"
#include "server/base/time.h"
#include "server/commands/access/authorization.h"
#include "server/etcd/api/call.h"
#include "server/metadata/metadata_image.h"
#include "server/metadata/tenants/account.h"
#include "server/metadata/tenants/work.h"
#include "server/publish/committed_state.h"
#include "server/publish/freshness.h"

namespace kvorum {
class PortCertificates;
}  // namespace kvorum

namespace kvorum::etcd {

using tenants::kNoWork;
using tenants::Work;

struct FrontConfig {
  NodeId node_id;
  uint64_t generation = 0;
  std::string url;  // the advertised one
  size_t max_request_bytes = size_t{3} << 19;
  int max_txn_operations = 128;
  Work slice = tenants::kSlice;             // of one call before the next tenant's turn
  size_t budget_bytes = size_t{256} << 20;  // for calls, for responses and for watches
  BudgetRegistry* budgets = nullptr;        // optional
  DenialObserver* denials = nullptr;        // optional
  // The range of the tenants' own ports, or zeros, and this member's offset from it.
  int32_t first_tenant_port = 0;
  int32_t last_tenant_port = 0;
  int32_t port_offset = 0;
  std::shared_ptr<PortCertificates> port_certificates = nullptr;  // optional
};

// The parts of a committed image that the front needs. It holds no others, so that the node can
// keep changing those in place.
struct CommittedView {
  Provenance provenance;
  SharedImage<TenantsImage> tenants;
  SharedImage<AclsImage> acls;
  bool has_tenant_protection = false;  // the metadata level is at least 13

  static CommittedView Of(const MetadataImage& image) {
    return {image.provenance(), std::get<SharedImage<TenantsImage>>(image.images()),
            std::get<SharedImage<AclsImage>>(image.images()),
            image.features().has_tenant_protection()};
  }
};

struct OutgoingWrite {
  uint64_t id = 0;
  v1::TenantWrite write;
  std::shared_ptr<const OneWayFlag> is_cancelled;
};

struct WriteFinished {
  uint64_t id = 0;
  std::optional<v1::TenantWriteResult> result;  // nullopt if the outcome is unknown
};

enum class BarrierKind { kRead, kLeases };

struct BarrierId {
  BarrierKind kind = BarrierKind::kRead;
  uint64_t round = 0;
};

struct BarrierFinished {
  BarrierId id;
  absl::StatusOr<v1::ReadBarrierResponse> response;
};

struct Voters {
  std::vector<NodeId> ids;
};

// The part of this member's memory for data that its image leaves free.
struct SpareMemory {
  int64_t bytes = 0;
};

// The work that the node has done as the leader. One loop adds it to its accounts.
struct LeaderAccounts {
  tenants::Accounts accounts;
};

// The messages from the node to the front. FactBoard carries them all, so a write's result never
// arrives before the image that contains it.
using Fact = std::variant<CommittedView, publish::LeaderView, publish::Freshness, Voters,
                          SpareMemory, LeaderAccounts, WriteFinished, BarrierFinished>;

// The node, as the front sees it. Each request ends in one Fact.
class Backend {
 public:
  virtual ~Backend() = default;
  virtual void Write(std::vector<OutgoingWrite> writes) = 0;
  // Asks the leader for the offset that a read must reflect, and for the leases in `request`.
  virtual void SendBarrier(BarrierId id, v1::ReadBarrierRequest request) = 0;
};

// The loop that the front runs on. No function calls the front before it returns. The member's
// other loops may call ReadClock, Post and RunInBackground too.
class Host {
 public:
  virtual ~Host() = default;
  virtual Now ReadClock() = 0;
  // Runs `task` after the pending network events.
  virtual void Post(std::function<void()> task) = 0;
  virtual void RunAfter(Duration delay, std::function<void()> task) = 0;
  // Runs `work` off the loop, and then `done` on it with the result. Any thread can destroy them.
  virtual void RunInBackground(std::function<bool()> work, std::function<void(bool)> done) = 0;
  virtual void OnCallEnded(Method /*method*/, absl::StatusCode /*code*/, Duration /*elapsed*/) {}
};

}  // namespace kvorum::etcd
