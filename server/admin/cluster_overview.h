#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "kvorum/v1/overview.pb.h"
#include "server/admin/overview_maker.h"
#include "server/base/ids.h"
#include "server/rpc/transport/security.h"
#include "server/runtime/node_runner.h"

namespace kvorum {

// Returns the result of the health model for the other fields of `overview`.
v1::HealthReport HealthOf(const v1::GetOverviewResponse& overview);

// What the page shows: what the leader knows, fetched by whichever controller is asked. Without a
// leader, what this one knows and which of the others are there. Owned by the composition root; any
// thread.
class ClusterOverview {
 public:
  // `runner` outlives this, and is started before it is asked.
  ClusterOverview(NodeRunner& runner, NodeId self, std::shared_ptr<rpc::Security> security);

  // For the other controllers: what this one knows. Does not block.
  void AskOwn(OverviewMaker::Done done) { own_.Ask(std::move(done)); }
  // Blocks for some seconds at most.
  absl::StatusOr<v1::GetOverviewResponse> Get() { return shown_.Get(); }

  // From then on who asks is told that the controller stops. Idempotent.
  void Stop();

 private:
  v1::GetOverviewResponse Make();

  const NodeId self_;
  const std::shared_ptr<rpc::Security> security_;
  OverviewMaker own_;
  OverviewMaker shown_;  // asks own_: stops first
};

}  // namespace kvorum
