#include "server/rpc/peer/overview_client.h"

#include <fmt/format.h>
#include <grpc/support/time.h>
#include <grpcpp/client_context.h>

#include "kvorum/v1/overview.grpc.pb.h"
#include "server/base/status_macros.h"
#include "server/net/host_lookup.h"
#include "server/rpc/peer/peer_target.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {

absl::StatusOr<v1::GetOverviewResponse> FetchOverview(NodeId id, const raft::PeerAddress& address,
                                                      NodeId self, Duration limit,
                                                      Security& security) {
  const TimePoint deadline = ReadClock().now + limit;
  const SocketAddresses found = ResolveWithin(address.host, address.port, limit);
  if (found.empty()) {
    return absl::UnavailableError(fmt::format("{} has no address", address.host));
  }
  const auto stub = v1::OverviewService::NewStub(ConnectToPeer(address, found, deadline, security));
  grpc::ClientContext context;
  const Duration left = deadline - ReadClock().now;
  context.set_deadline(gpr_time_from_nanos(left.count(), GPR_TIMESPAN));
  v1::GetOverviewRequest request;
  request.set_node_id(self.value());
  v1::GetOverviewResponse response;
  const grpc::Status status = stub->GetOverview(&context, request, &response);
  if (!status.ok()) {
    return absl::Status(static_cast<absl::StatusCode>(status.error_code()), status.error_message());
  }
  KVORUM_RETURN_IF_ERROR(security.CheckAnswerer(context, id));
  return response;
}

}  // namespace kvorum::rpc
