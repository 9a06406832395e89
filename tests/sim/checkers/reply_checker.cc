#include "tests/sim/checkers/reply_checker.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <variant>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/commands/sessions/locks.h"
#include "tests/sim/checkers/checks.h"
#include "tests/sim/sim_process.h"

namespace kvorum::sim {
namespace {

class NoLiveBrokers final : public BrokerLiveness {
 public:
  bool HasLiveSession(BrokerId /*broker*/) const override { return false; }
  std::optional<Offset> AppliedOffset(BrokerId /*broker*/) const override { return std::nullopt; }
  std::optional<int64_t> HeartbeatAgeMs(BrokerId /*broker*/) const override { return std::nullopt; }
  std::string LastRejection(BrokerId /*broker*/) const override { return {}; }
};

// Returns true if the image and the time alone decide `request`, so that it can be executed again.
template <typename Request>
bool IsReplayable(const Request& request) {
  if constexpr (std::is_same_v<Request, v1::CommitRequest>) {
    return std::ranges::all_of(request.operations(), [](const v1::Operation& operation) {
      return operation.has_put_entry() || operation.has_put_expiring_entry() ||
             operation.has_delete_entry() || operation.has_delete_entries();
    });
  }
  return std::is_constructible_v<
      std::variant<v1::PutEntryRequest, v1::PutExpiringEntryRequest, v1::DeleteEntryRequest,
                   v1::DeleteEntriesRequest, v1::CloseSessionRequest, v1::AlterClientQuotasRequest,
                   v1::DeleteAclsRequest>,
      std::in_place_type_t<Request>>;
}

// Returns true if the leader can give this error for another reason than the command's execution.
bool IsDecidedByLeader(const absl::Status& error, const v1::WriteOptions& options) {
  const ErrorReason reason = GetErrorReason(error);
  return absl::IsPermissionDenied(error) || reason == ErrorReason::UNSUPPORTED_VERSION ||
         options.has_if_unchanged_since();
}

// Returns true if the error is true in every state.
bool IsStateless(const absl::Status& error) {
  const ErrorReason reason = GetErrorReason(error);
  return reason == ErrorReason::DISK_SPACE_LOW || reason == ErrorReason::INVALID_REQUEST ||
         reason == ErrorReason::INCONSISTENT_CLUSTER_ID;
}

// Returns true if executing the request gives `response`, and `next` begins with its records
// and ends at its position.
template <typename Result, typename Response>
bool Matches(const Result& result, Response response, const GhostBatch* next) {
  const Offset position(response.header().applied().offset());
  response.clear_header();
  if (result.response.SerializeAsString() != response.SerializeAsString()) {
    return false;
  }
  if (result.records.empty()) {
    return true;
  }
  return next != nullptr && position == next->batch.end_offset() &&
         next->records.size() >= result.records.size() &&
         std::equal(result.records.begin(), result.records.end(), next->records.begin(),
                    [](const auto& planned, const auto& committed) {
                      return planned.SerializeAsString() == committed.SerializeAsString();
                    });
}

std::string TextOfReply(const absl::StatusOr<controller::CommandReply>& reply) {
  return reply.ok() ? std::visit([](const auto& one) { return one.ShortDebugString(); }, *reply)
                    : reply.status().ToString();
}

}  // namespace

bool IsDefinite(const absl::Status& status) {
  if (status.ok()) {
    return true;
  }
  const ErrorInfo& info = GetErrorInfo(GetErrorReason(status));
  const std::map<std::string, std::string> facts = GetErrorFacts(status);
  return info.outcome == Outcome::kNotExecuted && info.retry != Retry::kSameNode &&
         info.retry != Retry::kOtherNode && !facts.contains("outcome");
}

template <typename Explains>
bool ReplyChecker::IsExplained(const Explains& explains) const {
  const NoLiveBrokers liveness;
  Random random(0);
  const auto& batches = world_->ghost.batches();
  for (size_t count = batches.size(); count > 0; --count) {
    const GhostBatch& state = batches[count - 1];
    if (state.batch.end_offset() < called_at_.end_offset) {
      break;
    }
    const GhostBatch* next = count < batches.size() ? &batches[count] : nullptr;
    const CommandContext context{.image = *state.image,
                                 .next_offset = state.batch.end_offset(),
                                 .wall_ms = next == nullptr ? 0 : next->batch.append_time_ms,
                                 .random = random,
                                 .liveness = liveness,
                                 .generation = world_->generation};
    if (explains(context, next)) {
      return true;
    }
  }
  return false;
}

void ReplyChecker::Check(const SimProcess& process, const controller::Command& command,
                         const absl::StatusOr<controller::CommandReply>& reply) const {
  if (!IsDefinite(reply.status()) || IsStateless(reply.status())) {
    return;
  }
  world_->checks->SyncCommits(process);
  const auto check = [&](const auto& request) {
    const v1::WriteOptions& options = request.options();
    if (!IsReplayable(request) || options.validate_only() ||
        (!reply.ok() && IsDecidedByLeader(reply.status(), options))) {
      // A leader of this epoch had at least the state at the call.
      return process.node().active_controller().epoch() >= called_at_.epoch;
    }
    world_->log.Hit(reply.ok() ? Mark::kResultReplayed : Mark::kErrorReplayed);
    return IsExplained([&](const CommandContext& context, const GhostBatch* next) {
      const auto result = Execute(context, request);
      if (!reply.ok() || !result.ok()) {
        return reply.status().message() == result.status().message();
      }
      return Matches(*result, std::get<decltype(result->response)>(*reply), next);
    });
  };
  KVORUM_CHECK(std::visit(check, command),
               "invariant 56 TrueReply: no state since offset {} explains that {} answers {} to {}",
               called_at_.end_offset, process.id(), TextOfReply(reply),
               std::visit([](const auto& request) { return request.ShortDebugString(); }, command));
}

void ReplyChecker::Check(const SimProcess& process, const v1::AcquireLockRequest& request,
                         const absl::StatusOr<v1::AcquireLockResponse>& reply) const {
  const bool has_only_waited =
      reply.ok() && reply->lock_number() == 0 && request.wait_timeout().seconds() > 0;
  if (!IsDefinite(reply.status()) || IsStateless(reply.status()) || has_only_waited) {
    return;
  }
  world_->checks->SyncCommits(process);
  const auto explains = [&](const CommandContext& context, const GhostBatch* /*next*/) {
    const auto result = AcquireLock(context, request, request.wait_timeout().seconds() > 0);
    return reply.ok() && result.ok() ? reply->lock_number() == result->response.lock_number()
                                     : reply.status().message() == result.status().message();
  };
  KVORUM_CHECK(
      GetErrorReason(reply.status()) == ErrorReason::UNSUPPORTED_VERSION || IsExplained(explains),
      "invariant 56 TrueReply: no state since offset {} explains that {} answers {} to {}",
      called_at_.end_offset, process.id(),
      reply.ok() ? reply->ShortDebugString() : reply.status().ToString(),
      request.ShortDebugString());
}

}  // namespace kvorum::sim
