#include "server/rpc/cluster/cluster_probe.h"

#include <fmt/format.h>
#include <grpc/support/time.h>
#include <grpcpp/client_context.h>

#include "kvorum/v1/cluster.grpc.pb.h"
#include "kvorum/v1/feature.grpc.pb.h"
#include "server/base/status_macros.h"
#include "server/net/host_lookup.h"
#include "server/rpc/peer/peer_target.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

// Opens a channel for one call, and gives `context` the part of `timeout` that remains.
absl::StatusOr<std::shared_ptr<grpc::Channel>> OpenForProbe(const raft::PeerAddress& address,
                                                            Duration timeout,
                                                            const Security& security,
                                                            grpc::ClientContext& context) {
  const TimePoint deadline = ReadClock().now + timeout;
  const SocketAddresses found = ResolveWithin(address.host, address.port, timeout);
  if (found.empty()) {
    return absl::UnavailableError(fmt::format("{}:{} has no address", address.host, address.port));
  }
  auto channel = ConnectToPeer(address, found, deadline, security);
  const Duration left = deadline - ReadClock().now;
  context.set_deadline(gpr_time_from_nanos(left.count(), GPR_TIMESPAN));
  context.set_wait_for_ready(true);  // an attempt to connect that fails is not the last one
  return channel;
}

}  // namespace

absl::StatusOr<v1::DescribeNodeResponse> AskForCluster(const raft::PeerAddress& address,
                                                       Duration timeout, const Security& security) {
  grpc::ClientContext context;
  KVORUM_ASSIGN_OR_RETURN(const auto channel, OpenForProbe(address, timeout, security, context));
  const auto stub = v1::ClusterService::NewStub(channel);
  v1::DescribeNodeResponse response;
  const grpc::Status status = stub->DescribeNode(&context, {}, &response);
  if (!status.ok()) {
    return absl::UnavailableError(fmt::format("{}:{} does not say what cluster it belongs to: {}",
                                              address.host, address.port, status.error_message()));
  }
  if (!response.initialized()) {
    return absl::UnavailableError(
        fmt::format("{}:{} belongs to no cluster yet", address.host, address.port));
  }
  return response;
}

absl::StatusOr<v1::DescribeFeaturesResponse> AskForFeatures(const raft::PeerAddress& address,
                                                            Duration timeout,
                                                            const Security& security) {
  grpc::ClientContext context;
  KVORUM_ASSIGN_OR_RETURN(const auto channel, OpenForProbe(address, timeout, security, context));
  v1::DescribeFeaturesResponse response;
  const grpc::Status status =
      v1::FeatureService::NewStub(channel)->DescribeFeatures(&context, {}, &response);
  if (!status.ok()) {
    return absl::UnavailableError(absl::string_view(status.error_message()));
  }
  return response;
}

}  // namespace kvorum::rpc
