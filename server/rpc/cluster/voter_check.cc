#include "server/rpc/cluster/voter_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <grpc/support/time.h>
#include <grpcpp/client_context.h>

#include <functional>
#include <future>
#include <string>
#include <thread>
#include <utility>

#include "kvorum/v1/cluster.grpc.pb.h"
#include "server/base/errors.h"
#include "server/net/host_lookup.h"
#include "server/rpc/peer/peer_target.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

std::string NameOf(const v1::ClusterVoter& voter) {
  return fmt::format("node {} at {}:{}", voter.node_id(), voter.controller_endpoint().host(),
                     voter.controller_endpoint().port());
}

// gRPC tells where it was and what it tried before it tells what was wrong.
std::string CauseOf(const grpc::Status& status) {
  const std::string message = status.error_message();
  const size_t last = message.rfind(": ");
  return last == std::string::npos ? message : message.substr(last + 2);
}

// Says what is wrong with `voter`; empty: it is there, and the one that the list means. Blocks.
std::string FindProblem(const v1::ClusterVoter& voter, Duration limit, Security& security) {
  const TimePoint deadline = ReadClock().now + limit;
  const raft::PeerAddress address{voter.controller_endpoint().host(),
                                  static_cast<uint16_t>(voter.controller_endpoint().port())};
  const SocketAddresses found = ResolveWithin(address.host, address.port, limit);
  if (found.empty()) {
    return NameOf(voter) + ": the name has no address";
  }
  const auto stub = v1::ClusterService::NewStub(OpenPeerChannel(address, found, security));
  grpc::ClientContext context;
  const Duration left = deadline - ReadClock().now;
  context.set_deadline(gpr_time_from_nanos(left.count(), GPR_TIMESPAN));
  v1::DescribeNodeResponse response;
  const grpc::Status status = stub->DescribeNode(&context, {}, &response);
  if (!status.ok()) {
    // Whoever refuses does so with details, as a release does that answers nobody while it waits;
    // a connection that fails has none.
    const bool refuses_us = status.error_code() == grpc::StatusCode::UNAUTHENTICATED ||
                            status.error_code() == grpc::StatusCode::PERMISSION_DENIED;
    return refuses_us || status.error_details().empty()
               ? fmt::format("{}: {}", NameOf(voter), CauseOf(status))
               : "";
  }
  if (const absl::Status stranger = security.CheckAnswerer(context, NodeId(voter.node_id()));
      !stranger.ok()) {
    return fmt::format("{}: {}", NameOf(voter), MessageOf(stranger));
  }
  const v1::ClusterVoter& self = response.self();
  if (self.node_id() == voter.node_id() && self.directory_id() == voter.directory_id()) {
    return "";
  }
  return fmt::format("{}: that is node {} with directory {}", NameOf(voter), self.node_id(),
                     self.directory_id());
}

absl::Status CheckAll(const std::vector<v1::ClusterVoter>& voters, Duration limit,
                      Security& security) {
  std::vector<std::future<std::string>> answers;
  for (const v1::ClusterVoter& voter : voters) {
    answers.push_back(
        std::async(std::launch::async, FindProblem, std::cref(voter), limit, std::ref(security)));
  }
  std::vector<std::string> problems;
  for (std::future<std::string>& answer : answers) {
    if (std::string problem = answer.get(); !problem.empty()) {
      problems.push_back(std::move(problem));
    }
  }
  return problems.empty() ? absl::OkStatus()
                          : MakeError(ErrorReason::VOTER_UNREACHABLE,
                                      fmt::format("{}", fmt::join(problems, "; ")));
}

}  // namespace

void CheckVotersAreThere(const std::vector<v1::ClusterVoter>& voters, Duration limit,
                         std::shared_ptr<Security> security,
                         std::function<void(absl::Status)> done) {
  // Names may take their time, and gRPC's threads must not wait for them.
  std::thread([voters, limit, security = std::move(security), done = std::move(done)] {
    done(CheckAll(voters, limit, *security));
  }).detach();
}

}  // namespace kvorum::rpc
