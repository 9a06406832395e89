#include "server/commands/transactions/transactions_commands.h"

#include <fmt/format.h>

#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/acls/acls_commands.h"
#include "server/commands/brokers/brokers_commands.h"
#include "server/commands/configs/configs_commands.h"
#include "server/commands/credentials/credentials_commands.h"
#include "server/commands/entries/entries_commands.h"
#include "server/commands/entries/entry_expiry.h"
#include "server/commands/entries/entry_limits.h"
#include "server/commands/entries/entry_ranges.h"
#include "server/commands/entries/entry_update.h"
#include "server/commands/features/features_commands.h"
#include "server/commands/quotas/quotas_commands.h"
#include "server/commands/topics/topics_commands.h"
#include "server/commands/transactions/operations.h"
#include "server/commands/transactions/preconditions.h"
#include "server/metadata/metadata_delta.h"
#include "server/metadata/metadata_level.h"
#include "server/metadata/record_codec.h"

namespace kvorum {
namespace {

bool WalksMuch(const v1::Operation& operation) {
  return operation.has_delete_acls() || operation.has_elect_leaders() ||
         operation.has_drain_broker() || operation.has_unregister_broker();
}

// "put_entry".
std::string_view KindOf(const v1::Operation& operation) {
  const auto* field = v1::Operation::descriptor()->FindFieldByNumber(operation.operation_case());
  return field == nullptr ? std::string_view("unknown") : std::string_view(field->name());
}

absl::Status CheckCount(std::string_view what, int count, int limit) {
  if (count <= limit) {
    return absl::OkStatus();
  }
  return MakeError(
      ErrorReason::POLICY_VIOLATION,
      fmt::format("the transaction has {} {}; the limit is {}, split it", count, what, limit));
}

// What belongs to the transaction, or to a request of its own.
template <typename Request>
absl::Status ValidateOperation(const Request& request) {
  if (!request.cluster_id().empty() || request.has_options()) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     "cluster_id and options are those of the transaction; leave them unset here");
  }
  if constexpr (requires { request.explain(); }) {
    if (request.explain()) {
      return MakeError(ErrorReason::INVALID_REQUEST,
                       "explain is for a request of its own; leave it unset here");
    }
  }
  return absl::OkStatus();
}

// The fault of the first item that has one.
template <typename Response>
absl::Status FirstFault(const Response& response) {
  if constexpr (requires { response.results(); }) {
    for (int i = 0; i < response.results_size(); ++i) {
      const v1::ItemStatus& status = response.results(i).status();
      if (status.code() != 0) {
        return MakeError(ParseErrorReason(status.reason()).value_or(ErrorReason::UNKNOWN),
                         fmt::format("item {}: {}", i, status.message()));
      }
    }
  }
  return absl::OkStatus();
}

// A transaction under way: what its operations have decided so far.
class TransactionPlan {
 public:
  explicit TransactionPlan(const CommandContext& context)
      : context_(context), delta_(context.image) {}

  // Plans `operation` on what those before it left.
  absl::Status Add(const v1::Operation& operation) {
    CatchUp();
    if (excess_.ok()) {
      excess_index_ = plan_.response.results_size();
    }
    v1::OperationResult& result = *plan_.response.add_results();
    return VisitOperation(
        operation, result, [this](const auto& request, auto& answer) -> absl::Status {
          KVORUM_RETURN_IF_ERROR(ValidateOperation(request));
          const CommandContext context = MakeContext();
          KVORUM_ASSIGN_OR_RETURN(auto step, Execute(context, request));
          KVORUM_RETURN_IF_ERROR(FirstFault(step.response));
          KVORUM_RETURN_IF_ERROR(
              CheckLevelAllows(step.records, context.image.features().metadata_level()));
          answer = std::move(step.response);
          return Take(std::move(step.records));
        });
  }

  const v1::OperationResult& last_result() const { return *plan_.response.results().rbegin(); }

  // Returns the error of the first operation that exceeded a limit of entries, unless later ones
  // have made up for it.
  absl::Status CheckNetGrowth(const v1::CommitRequest& request) {
    if (excess_.ok()) {
      return absl::OkStatus();
    }
    CatchUp();
    return IsNetGrowthAllowed(context_, image_->entries())
               ? absl::OkStatus()
               : RefuseTransaction(request, kOperation, excess_index_, excess_);
  }

  CommandResult<v1::CommitResponse> Finish() && {
    KVORUM_MUTANT(TransactionTorn, if (plan_.records.size() > 1) plan_.records.pop_back());
    return std::move(plan_);
  }

 private:
  CommandContext MakeContext() {
    return CommandContext{image_ == nullptr ? context_.image : *image_,
                          next_offset(),
                          context_.wall_ms,
                          context_.random,
                          context_.liveness,
                          context_.voters,
                          context_.limits,
                          context_.generation,
                          context_.principal,
                          context_.policy,
                          context_.access,
                          context_.caller,
                          context_.account,
                          /*sizes=*/nullptr,
                          &excess_};
  }

  Offset next_offset() const {
    return context_.next_offset + static_cast<int64_t>(plan_.records.size());
  }

  absl::Status Take(std::vector<v1::MetadataRecord> records) {
    // Private records must end their batch, and only a change of kraft.version has one.
    if (!records.empty() && !plan_.records.empty() && IsPrivate(plan_.records.back())) {
      return InvalidRequest("a change of kraft.version must be the last operation");
    }
    std::move(records.begin(), records.end(), std::back_inserter(plan_.records));
    return CheckRecordCount(plan_.records.size());
  }

  // Brings `image_` up to all records so far. Only a further operation needs that.
  void CatchUp() {
    if (replayed_ == plan_.records.size()) {
      return;
    }
    image_.reset();  // what was copied for the operations before is changed in place
    for (; replayed_ < plan_.records.size(); ++replayed_) {
      delta_.Replay(plan_.records[replayed_],
                    context_.next_offset + static_cast<int64_t>(replayed_));
    }
    image_ =
        delta_.Apply({next_offset(), context_.image.provenance().last_epoch, context_.wall_ms});
  }

  static absl::Status CheckRecordCount(size_t count) {
    if (count <= kMaxRecordsPerBatch) {
      return absl::OkStatus();
    }
    return MakeError(ErrorReason::POLICY_VIOLATION,
                     fmt::format("the transaction needs {} records up to here, but one commit "
                                 "holds at most {}; split it",
                                 count, kMaxRecordsPerBatch));
  }

  const CommandContext& context_;
  MetadataDelta delta_;
  std::shared_ptr<const MetadataImage> image_;  // null: as the context's
  size_t replayed_ = 0;                         // of the plan's records
  CommandResult<v1::CommitResponse> plan_;
  absl::Status excess_;
  int excess_index_ = 0;  // of its operation
};

}  // namespace

absl::Status ValidateTransaction(const v1::CommitRequest& request) {
  if (request.operations().empty()) {
    return MakeError(
        ErrorReason::INVALID_REQUEST,
        fmt::format("operations are missing; give 1 to {}", kMaxOperationsPerTransaction));
  }
  KVORUM_RETURN_IF_ERROR(
      CheckCount("operations", request.operations_size(), kMaxOperationsPerTransaction));
  KVORUM_RETURN_IF_ERROR(
      CheckCount("preconditions", request.preconditions_size(), kMaxPreconditionsPerTransaction));
  int walking = 0;
  for (const v1::Operation& operation : request.operations()) {
    walking += WalksMuch(operation) ? 1 : 0;
  }
  return CheckCount("operations of delete_acls, elect_leaders, drain_broker and unregister_broker",
                    walking, kMaxWalkingOperationsPerTransaction);
}

absl::Status RefuseTransaction(const v1::CommitRequest& request, std::string_view part, int index,
                               const absl::Status& fault) {
  const std::string kind =
      part == kOperation ? fmt::format(" ({})", KindOf(request.operations(index))) : "";
  absl::Status status = MakeError(GetErrorReason(fault),
                                  fmt::format("{} {}{}: {}; no part of the transaction was applied",
                                              part, index, kind, MessageOf(fault)));
  if (const auto facts = GetErrorFacts(fault); facts.contains(kWriteCountFact)) {
    SetErrorFact(status, kWriteCountFact, facts.at(kWriteCountFact));
  }
  SetErrorFact(status, fmt::format("{}_index", part), fmt::format("{}", index));
  return status;
}

absl::StatusOr<CommandResult<v1::CommitResponse>> Execute(const CommandContext& context,
                                                          const v1::CommitRequest& request) {
  KVORUM_RETURN_IF_ERROR(ValidateTransaction(request));
  int64_t examined = 0;  // entries in ranges
  for (int i = 0; i < request.preconditions_size(); ++i) {
    absl::Status status = CheckPrecondition(context, request.preconditions(i));
    if (status.ok()) {
      examined += request.preconditions(i).range().count();
      status = CheckExaminedEntries(examined);
    }
    if (!status.ok()) {
      return RefuseTransaction(request, kPrecondition, i, status);
    }
  }
  TransactionPlan plan(context);
  for (int i = 0; i < request.operations_size(); ++i) {
    absl::Status status = plan.Add(request.operations(i));
    if (status.ok() && request.operations(i).delete_entries().has_range()) {
      const v1::DeleteEntriesResponse& deleted = plan.last_result().delete_entries();
      examined += deleted.deleted_count() + deleted.skipped_lock_count();
      status = CheckExaminedEntries(examined);
    }
    if (!status.ok()) {
      return RefuseTransaction(request, kOperation, i, status);
    }
  }
  KVORUM_RETURN_IF_ERROR(plan.CheckNetGrowth(request));
  CommandResult<v1::CommitResponse> result = std::move(plan).Finish();
  KVORUM_RETURN_IF_ERROR(CheckFitsOneBatch(result.records));
  return result;
}

bool MayGrow(const v1::CommitRequest& request, const MetadataImage& image) {
  bool may_grow = false;
  const auto add = [&](const auto& operation, const auto& /*result*/) {
    may_grow = may_grow || MayGrow(operation, image);
    return absl::OkStatus();
  };
  v1::OperationResult result;
  for (const v1::Operation& operation : request.operations()) {
    VisitOperation(operation, result, add).IgnoreError();  // an unknown one is refused when planned
  }
  return may_grow;
}

}  // namespace kvorum
