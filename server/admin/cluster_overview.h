#pragma once

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "kvorum/v1/overview.pb.h"
#include "server/admin/inventory.h"
#include "server/admin/overview_maker.h"
#include "server/base/ids.h"
#include "server/rpc/transport/security.h"
#include "server/runtime/node_runner.h"

namespace kvorum {

// Returns the result of the health model for the other fields of `overview`.
v1::HealthReport HealthOf(const v1::GetOverviewResponse& overview);

// Provides the web UI's overview, which any controller fetches from the leader. Without a leader,
// it reports this controller's own view and which other voters are reachable. Owned by the
// composition root. Thread-safe.
class ClusterOverview {
 public:
  // Returns the totals of the tenants' traffic on this controller. It may block for a moment.
  using TrafficSource = std::function<absl::StatusOr<v1::DescribeTrafficResponse>()>;

  // `runner` must outlive this object and be started before the first request.
  ClusterOverview(NodeRunner& runner, NodeId self, std::shared_ptr<rpc::Security> security,
                  InventoryAccess access, TrafficSource traffic);

  // Passes this controller's own overview to `done`, for another controller. Does not block.
  void AskOwn(OverviewMaker::Done done) { own_.Ask(std::move(done)); }
  // Returns the overview to display. Blocks for at most a few seconds.
  absl::StatusOr<v1::GetOverviewResponse> Get() { return shown_.Get(); }

  // Makes later requests fail because the controller is stopping. Idempotent.
  void Stop();

 private:
  v1::GetOverviewResponse Make();

  const NodeId self_;
  const std::shared_ptr<rpc::Security> security_;
  OverviewMaker own_;
  OverviewMaker shown_;  // uses own_, so it must stop first
};

}  // namespace kvorum
