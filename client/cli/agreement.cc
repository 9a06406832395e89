#include "client/cli/agreement.h"

#include <algorithm>
#include <chrono>
#include <future>

#include "client/cli/node_call.h"

namespace kvorum::client::cli {
namespace {

constexpr std::chrono::milliseconds kAgreementPause{250};
constexpr std::chrono::milliseconds kVoterPause{25};

}  // namespace

std::optional<CallError> AskAll(const std::vector<std::string>& endpoints, const AskEndpoint& ask) {
  std::vector<std::future<std::optional<CallError>>> answers;
  for (const std::string& endpoint : endpoints) {
    answers.push_back(std::async(std::launch::async, [&ask, &endpoint] { return ask(endpoint); }));
  }
  std::optional<CallError> first;
  for (auto& answer : answers) {
    const std::optional<CallError> error = answer.get();
    if (error.has_value() && first.has_value()) {
      first->message += "\n  " + error->message;
    } else if (error.has_value()) {
      first = error;
    }
  }
  return first;
}

bool IsUnanswered(const CallError& error) {
  return error.code == grpc::StatusCode::UNAVAILABLE || error.code == grpc::StatusCode::CANCELLED ||
         error.code == grpc::StatusCode::DEADLINE_EXCEEDED;
}

Result<v1::DescribeNodeResponse> DescribeMember(const CommandContext& context,
                                                const std::string& endpoint,
                                                std::optional<TimePoint> wait_until) {
  for (bool is_first = true;; is_first = false) {
    auto state = AskNode(context, endpoint, &v1::ClusterService::Stub::DescribeNode,
                         v1::DescribeNodeRequest(), context.timeout);
    const auto next = std::chrono::steady_clock::now() + kAgreementPause;
    if (state.ok() || !IsUnanswered(state.error()) || next >= wait_until.value_or(next)) {
      return state;
    }
    if (is_first && !context.json()) {
      context.err << Format("waiting: {} does not answer yet\n", endpoint);
    }
    context.endpoints->Pause(next);
  }
}

std::optional<CallError> AwaitAgreement(const CommandContext& context,
                                        const std::vector<std::string>& endpoints,
                                        const AskEndpoint& ask) {
  const auto deadline = std::chrono::steady_clock::now() + context.timeout;
  while (true) {
    std::optional<CallError> error = AskAll(endpoints, ask);
    const auto next = std::chrono::steady_clock::now() + kAgreementPause;
    if (!error.has_value()) {
      return std::nullopt;
    }
    const bool is_slow = !error->from_server() && IsUnanswered(*error) && next < deadline;
    if (error->reason != v1::VOTER_UNREACHABLE && !is_slow) {
      error->message += "; nothing was changed";
      return error;
    }
    if (next >= deadline) {
      error->code = grpc::StatusCode::FAILED_PRECONDITION;  // the controllers did answer
      error->message +=
          "\nNothing was changed. Start each controller with a controller-advertised that the "
          "others can reach, then run this again";
      return error;
    }
    context.endpoints->Pause(next);
  }
}

void AwaitVoters(const CommandContext& context) {
  const auto deadline = std::chrono::steady_clock::now() + context.timeout / 2;
  while (true) {
    const Result<v1::DescribeQuorumResponse> quorum = context.client->DescribeQuorumOfLeader();
    if (!quorum.ok()) {
      return;
    }
    const auto missing =
        std::find_if(quorum->voters().begin(), quorum->voters().end(),
                     [](const v1::ReplicaStatus& voter) { return voter.last_fetch_age_ms() < 0; });
    if (missing == quorum->voters().end()) {
      return;
    }
    const auto next = std::chrono::steady_clock::now() + kVoterPause;
    if (next >= deadline) {
      context.err << Format(
          "warning: controller {} has not contacted the leader yet. Run `kvorumctl status`\n",
          missing->node_id());
      return;
    }
    context.endpoints->Pause(next);
  }
}

}  // namespace kvorum::client::cli
