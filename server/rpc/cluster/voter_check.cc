#include "server/rpc/cluster/voter_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <grpc/support/time.h>
#include <grpcpp/client_context.h>

#include <functional>
#include <future>
#include <string>
#include <system_error>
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

// Extracts the cause, which gRPC puts at the end of its error message.
std::string CauseOf(const grpc::Status& status) {
  const std::string message = status.error_message();
  const size_t last = message.rfind(": ");
  return last == std::string::npos ? message : message.substr(last + 2);
}

VoterCheck Identify(const v1::ClusterVoter& voter, const std::shared_ptr<grpc::Channel>& channel,
                    Duration limit, Security& security) {
  grpc::ClientContext context;
  context.set_deadline(gpr_time_from_nanos(limit.count(), GPR_TIMESPAN));
  v1::DescribeNodeResponse response;
  const grpc::Status status =
      v1::ClusterService::NewStub(channel)->DescribeNode(&context, {}, &response);
  if (!status.ok()) {
    // An error from a controller has details, including that of a release that rejects all calls
    // until it has joined. A connection failure has none.
    const bool refuses_us = status.error_code() == grpc::StatusCode::UNAUTHENTICATED ||
                            status.error_code() == grpc::StatusCode::PERMISSION_DENIED;
    return {.cause = refuses_us || status.error_details().empty() ? CauseOf(status) : ""};
  }
  if (const absl::Status stranger = security.CheckAnswerer(context, NodeId(voter.node_id()));
      !stranger.ok()) {
    return {.cause = MessageOf(stranger)};
  }
  const v1::ClusterVoter& self = response.self();
  if (self.node_id() == voter.node_id() && self.directory_id() == voter.directory_id()) {
    return {.cause = "", .process = response.process()};
  }
  return {.cause =
              fmt::format("that is node {} with directory {}", self.node_id(), self.directory_id()),
          .has_empty_directory = self.node_id() == voter.node_id() && !response.initialized(),
          .other_directory_id = self.node_id() == voter.node_id() ? self.directory_id() : ""};
}

// Returns what is wrong with `voter`, or an empty string if it was found. Blocks.
std::string FindProblem(const v1::ClusterVoter& voter, Duration limit, Security& security) {
  std::shared_ptr<grpc::Channel> channel;
  const std::string cause = CheckVoter(voter, limit, security, channel).cause;
  return cause.empty() ? "" : fmt::format("{}: {}", NameOf(voter), cause);
}

absl::Status CheckAll(const std::vector<v1::ClusterVoter>& voters, Duration limit,
                      Security& security) {
  std::vector<std::future<std::string>> answers;
  for (const v1::ClusterVoter& voter : voters) {
    // With `deferred`, the check runs in get() if no thread can be started.
    answers.push_back(std::async(std::launch::async | std::launch::deferred, FindProblem,
                                 std::cref(voter), limit, std::ref(security)));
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

VoterCheck CheckVoter(const v1::ClusterVoter& voter, Duration limit, Security& security,
                      std::shared_ptr<grpc::Channel>& channel) {
  const TimePoint deadline = ReadClock().now + limit;
  if (channel == nullptr) {
    const raft::PeerAddress address{voter.controller_endpoint().host(),
                                    static_cast<uint16_t>(voter.controller_endpoint().port())};
    const SocketAddresses found = ResolveWithin(address.host, address.port, limit);
    if (found.empty()) {
      return {.cause = "the name has no address"};
    }
    channel = ConnectToPeer(address, found, deadline, security);
  }
  VoterCheck check = Identify(voter, channel, deadline - ReadClock().now, security);
  if (!check.cause.empty()) {
    channel.reset();
  }
  return check;
}

void CheckVotersAreThere(const std::vector<v1::ClusterVoter>& voters, Duration limit,
                         std::shared_ptr<Security> security,
                         std::function<void(absl::Status)> done) {
  // Name resolution can be slow and must not block gRPC's threads.
  try {
    std::thread([voters, limit, security = std::move(security), done] {
      done(CheckAll(voters, limit, *security));
    }).detach();
  } catch (const std::system_error& error) {
    done(absl::ResourceExhaustedError(fmt::format(
        "cannot start a thread to check the other voters ({}); raise the controller's task limit",
        error.what())));
  }
}

}  // namespace kvorum::rpc
