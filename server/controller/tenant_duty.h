#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/raft.pb.h"
#include "server/base/fair_queue.h"
#include "server/controller/audit_trail.h"
#include "server/controller/deferred_replies.h"
#include "server/controller/tenants/batch_window.h"
#include "server/controller/tenants/tenant_leases.h"
#include "server/controller/tenants/tenant_problems.h"
#include "server/controller/tenants/tenant_room.h"
#include "server/controller/tenants/tenant_upkeep.h"
#include "server/leader/leader_duty.h"
#include "server/leader/plan.h"
#include "server/metadata/tenants/account.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::controller {

// The leader's side of the etcd listener: executes the writes that members forward, renews and ends
// leases, and keeps the tenants' histories within their limits. Owned by ActiveController; loop
// thread only.
class TenantDuty final : public LeaderDuty {
 public:
  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;

  TenantDuty(const ControllerConfig& config, uint64_t generation, Plan& plan,
             DeferredReplies& replies, AuditTrail& audit, Random& random);

  // Executes the batch in one step, unless it has arrived before or lies below its sender's window.
  // The tenants share its allowance of work equally. The writes beyond that get no outcome, so the
  // sender forwards them again.
  // REQUIRES: this node is the active controller of the batch's epoch.
  void HandleWrites(Now now, const v1::ForwardWritesRequest& request,
                    Done<v1::ForwardWritesResponse> done);
  // Extends the leases that `request` may renew. Call it on arrival, so that they do not end while
  // the leadership is being confirmed.
  void ExtendLeases(Now now, const v1::ReadBarrierRequest& request);
  // Adds the answers to `response`. REQUIRES: the leadership was confirmed after `request` arrived.
  void HandleLeases(Now now, const v1::ReadBarrierRequest& request,
                    v1::ReadBarrierResponse response, Done<v1::ReadBarrierResponse> done);

  // Fails if the memory cannot hold what `records` add to a tenant, or the import that they begin.
  // REQUIRES: `command` has produced them on the plan.
  absl::Status Admit(Now now, const CommandRequest& command,
                     const std::vector<v1::MetadataRecord>& records);

  // Adds the use of memory and disk, and the problems of tenants, to `status`.
  void Describe(Now now, const MetadataImage& image, v1::DataPlaneStatus& status) const {
    DescribeRoom(image, plan_.log().room(), status);
    DescribeTenantProblems(
        image.tenants(), generation_, now,
        {upkeep_.lock_waits(), ca_expiries_ms_, config_.port_certificate_expiry_ms}, status);
  }
  // The etcd listener reports these, because it parses the certificates. See TenantTimes.
  void SetCaExpiries(std::map<std::string, int64_t> expiries_ms) {
    ca_expiries_ms_ = std::move(expiries_ms);
  }

  // Returns the work that this leader has done for each tenant since the last call.
  tenants::Accounts TakeAccounts() { return std::exchange(accounts_, {}); }

  void Start(TimePoint now) override;
  void Stop() override;
  void BeforeAppend(Now now, const CommandRequest& command,
                    const std::vector<v1::MetadataRecord>& records) override;
  void HandleTimer(Now now) override;
  TimePoint NextDeadline() const override;

 private:
  // The state of ExecuteBatch.
  struct Execution {
    const v1::ForwardWritesRequest& request;
    v1::ForwardWritesResponse& response;
    bool has_disk = true;
    Plan::OpenBatch small_writes = {};
  };

  // Does nothing if the last update is recent. The node's other timers call it often enough.
  void UpdateRoom(TimePoint now);
  void ExecuteBatch(Now now, const v1::ForwardWritesRequest& request,
                    v1::ForwardWritesResponse& response);
  // Returns true if the write must wait for an open revision or for a trim.
  bool MustWait(Now now, const v1::TenantWrite& write);
  // Returns the work that the write has cost.
  tenants::Work ExecuteWrite(Now now, int index, Execution& execution);

  const ControllerConfig& config_;
  const uint64_t generation_;
  Plan& plan_;
  DeferredReplies& replies_;
  AuditTrail& audit_;
  tenants::Accounts accounts_;
  TenantRoom room_;
  TimePoint next_room_update_;
  TenantLeases leases_;
  TenantUpkeep upkeep_;
  std::map<uint64_t, BatchWindow> senders_;  // by process, in this epoch
  // The indexes of one batch's writes. Between batches, it remembers what each tenant has used.
  FairQueue<TenantId, int, tenants::Work> writes_;
  std::map<std::string, int64_t> ca_expiries_ms_;
};

}  // namespace kvorum::controller
