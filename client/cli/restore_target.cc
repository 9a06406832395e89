#include "client/cli/restore_target.h"

#include <algorithm>
#include <chrono>
#include <memory>

#include "client/cli/agreement.h"
#include "client/cli/node_call.h"

namespace kvorum::client::cli {
namespace {

using Stub = v1::ClusterService::Stub;
using std::chrono::steady_clock;

// After the upload, a controller writes its snapshot and sends nothing until it has finished.
constexpr std::chrono::minutes kStorePatience{5};
constexpr std::chrono::milliseconds kRestoreRetryPause{100};

// Sends the backup on an open call. A controller that already has it responds early.
grpc::Status SendFile(const CommandContext& context, const BackupPieces& file,
                      grpc::ClientContext& call, grpc::ClientWriter<v1::RestoreRequest>& stream,
                      const v1::InitializeRequest& cluster) {
  v1::RestoreRequest message;
  *message.mutable_cluster() = cluster;
  bool is_late = false;
  for (const std::string& piece : file) {
    const CallTimer::Limit limit(context.endpoints->call_timer(), call,
                                 steady_clock::now() + context.timeout);
    message.set_data(piece);
    if (!stream.Write(message)) {
      is_late = limit.is_over();
      break;
    }
    message.clear_cluster();
  }
  const CallTimer::Limit limit(context.endpoints->call_timer(), call,
                               steady_clock::now() + kStorePatience);
  stream.WritesDone();
  const grpc::Status status = stream.Finish();
  return is_late || (!status.ok() && limit.is_over())
             ? grpc::Status(grpc::StatusCode::DEADLINE_EXCEEDED,
                            "the controller stopped accepting data")
             : status;
}

// Controllers on Kafka's files close their connections when they found a cluster, and when they
// give it up for the backup. After founding it, they briefly have no leader.
bool IsTransientRestoreError(const CallError& error) {
  return error.from_server() ? error.reason == v1::VOTER_UNREACHABLE
                             : error.code == grpc::StatusCode::UNAVAILABLE ||
                                   error.code == grpc::StatusCode::CANCELLED;
}

// REQUIRES: `call` is idempotent.
template <typename Call>
auto RetryBriefly(const CommandContext& context, const Call& call) {
  constexpr std::chrono::milliseconds kWindow{3'000};
  auto answer = call();
  const auto deadline = steady_clock::now() + std::min(kWindow, context.timeout / 4);
  while (!answer.ok() && IsTransientRestoreError(answer.error()) &&
         steady_clock::now() < deadline) {
    context.endpoints->Pause(steady_clock::now() + kRestoreRetryPause);
    answer = call();
  }
  return answer;
}

std::optional<CallError> RestoreOne(const CommandContext& context, const std::string& endpoint,
                                    const BackupPieces& file,
                                    const v1::InitializeRequest& cluster) {
  CallPlan plan;
  plan.kind = CallKind::kIdempotent;
  plan.deadline = steady_clock::now() + context.timeout;
  plan.attempt_timeout = context.timeout;  // a shorter one would hide the cause of a late failure
  plan.pinned_endpoint = endpoint;
  const Result<std::string> answered = RetryBriefly(context, [&] {
    return RunCall(
        *context.endpoints, plan,
        [&](const std::shared_ptr<grpc::Channel>& channel, grpc::ClientContext& /*of_attempt*/) {
          Stub stub(channel);
          grpc::ClientContext call;
          v1::InitializeResponse response;
          const auto stream = stub.Restore(&call, &response);
          return SendFile(context, file, call, *stream, cluster);
        });
  });
  if (answered.ok()) {
    return std::nullopt;
  }
  CallError error = answered.error();
  error.message = Format("{}: {}", endpoint, error.message);
  return error;
}

}  // namespace

Result<RestoreTarget> FindRestoreTarget(const CommandContext& context,
                                        const InspectedBackup& backup, bool trusts_backup) {
  RestoreTarget target;
  v1::InitializeRequest& cluster = target.cluster;
  cluster.set_cluster_id(backup.head.cluster_id());
  cluster.mutable_origin()->set_digest(backup.digest);
  cluster.mutable_origin()->set_lets_brokers_serve(trusts_backup);
  if (backup.head.has_kraft_source()) {
    *cluster.mutable_origin()->mutable_take_over() = backup.head.kraft_source();
  }
  const bool is_kafka = !backup.head.has_kraft_source() && !backup.summary.kafka_release().empty();
  if (is_kafka) {
    cluster.mutable_origin()->set_restore_time_s(static_cast<uint32_t>(
        std::chrono::system_clock::to_time_t(std::chrono::system_clock::now())));
  }
  const auto deadline = steady_clock::now() + context.timeout;
  for (const std::string& endpoint : context.endpoints->configured()) {
    const auto node = DescribeMember(context, endpoint, deadline);
    if (!node.ok()) {
      CallError error = node.error();
      error.message += "; all controllers of the restored cluster must run: nothing was changed";
      return error;
    }
    target.endpoints.push_back(endpoint);
    const bool is_unused = node->kraft_directory().accepts_recovery();
    target.is_begun = target.is_begun || (node->initialized() && !is_unused);
    target.has_unused_cluster = target.has_unused_cluster || is_unused;
    if (is_kafka && node->initialized() && !is_unused) {
      // An interrupted restore continues with its own time, which its generation holds.
      cluster.mutable_origin()->set_restore_time_s(static_cast<uint32_t>(node->generation()));
    }
    // A controller that this restore has already initialized received the same list. One that
    // belongs to another cluster rejects the request itself.
    *cluster.add_voters() = node->self();
  }
  std::sort(cluster.mutable_voters()->begin(), cluster.mutable_voters()->end(),
            [](const auto& a, const auto& b) { return a.node_id() < b.node_id(); });
  // Releases that lack this RPC cannot restore backups either.
  const std::optional<CallError> error =
      AwaitAgreement(context, target.endpoints, [&](const std::string& endpoint) {
        const auto answer =
            AskNode(context, endpoint, &Stub::CheckInitialize, cluster, context.timeout);
        return answer.ok() ? std::nullopt : std::optional(answer.error());
      });
  if (error.has_value()) {
    return *error;
  }
  return target;
}

std::optional<CallError> SendBackup(const CommandContext& context, const RestoreTarget& target,
                                    const BackupPieces& file) {
  std::optional<CallError> error = AskAll(target.endpoints, [&](const std::string& endpoint) {
    return RestoreOne(context, endpoint, file, target.cluster);
  });
  if (error.has_value()) {
    error->message += "\nRun the same command again to resume";
  }
  return error;
}

}  // namespace kvorum::client::cli
