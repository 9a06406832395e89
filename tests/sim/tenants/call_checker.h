#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "etcd/rpc.pb.h"
#include "tests/sim/tenants/expected_reply.h"
#include "tests/sim/tenants/tenant_model.h"

namespace kvorum::sim {

// The moment at which a call reached its member.
struct CallStart {
  const TenantTimeline* tenant = nullptr;
  size_t state = 0;  // the index of the tenant's newest committed state
  TimePoint time;
  Epoch epoch;
};

// Checks invariant 57 TenantReply, and the part of 58 TenantRevisions that concerns writes. Call it
// when a reply leaves the front, with the model up to date. Owned by TenantWorkload.
class CallChecker {
 public:
  CallChecker(World& world, TenantModel& model) : world_(world), model_(model) {}

  CallStart Begin(uint64_t tenant);

  // Returns true if `status` says nothing about the keys, as "no leader" does, and checks denials.
  static bool IsRefusal(const CallStart& start, const absl::Status& status);
  // `actual` has only its status, revision and body.
  void CheckReply(const CallStart& start, const EtcdRequest& request, const ExpectedReply& actual);
  // Notes a request that may be executed at any later time, because its call had no definite end.
  void OnUnknownOutcome(const CallStart& start, EtcdRequest request);
  void CheckRenewal(const CallStart& start, const etcdserverpb::LeaseKeepAliveResponse& response);
  void CheckTimeToLive(const CallStart& start,
                       const etcdserverpb::LeaseTimeToLiveResponse& response) const;

  // Checks that each record that no reply accounts for has a request of its own among those with an
  // unknown outcome.
  void CheckEnd() const;

 private:
  using RecordId = std::pair<uint64_t, size_t>;  // a tenant, and the index of the resulting state

  // Returns true if the state at `index` gives this reply. It then claims the request's record.
  bool Explains(const CallStart& start, size_t index, const EtcdRequest& request,
                const ExpectedReply& actual);
  // Finds an unknown request for `record` by augmenting paths. `taken` maps requests to records.
  bool Assign(const RecordId& record, std::map<size_t, RecordId>& taken,
              std::set<size_t>& visited) const;

  World& world_;
  TenantModel& model_;
  std::set<RecordId> claimed_;
  std::vector<std::pair<CallStart, EtcdRequest>> unknown_;
};

}  // namespace kvorum::sim
