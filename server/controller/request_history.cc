#include "server/controller/request_history.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"

namespace kvorum::controller {

RequestIdentity IdentityOf(const Uuid& id, uint64_t body_hash, const RequestContext& context) {
  RequestIdentity identity{id, body_hash};
  if (context.caller != nullptr) {
    identity.principal = context.caller->principal;
  }
  if (const std::string_view owner = context.owner().name; owner != identity.principal) {
    identity.address = owner;
  }
  return identity;
}

bool IsDefinite(const absl::Status& status) {
  const ErrorInfo& info = GetErrorInfo(GetErrorReason(status));
  return status.ok() || (info.outcome == Outcome::kNotExecuted &&
                         (info.retry == Retry::kNo || info.retry == Retry::kReadAgainFirst));
}

absl::Status FinalUnknownOutcome(std::string_view message) {
  absl::Status status = MakeError(ErrorReason::OUTCOME_UNKNOWN, message);
  SetErrorFact(status, "retry", RetryName(Retry::kNo));
  return status;
}

void RequestHistory::Start(TimePoint now) {
  ages_.Start(now, plan_.log().log_end_offset());
  expired_below_ = Offset(0);
}

absl::StatusOr<const v1::CompletedRequestRecord*> RequestHistory::Find(
    const RequestIdentity& identity) {
  KVORUM_ASSIGN_OR_RETURN(
      found_, FindCompleted(plan_.latest()->requests(), plan_.request_index(), identity));
  return found_.has_value() ? &*found_ : nullptr;
}

absl::Status RequestHistory::CheckWithinWindow(Now now, const RequestIdentity& identity,
                                               const v1::WriteOptions& options) const {
  if (!options.has_first_attempt_age_ms() ||
      !MayBeForgotten(plan_.latest()->requests(), retention_,
                      {.holder = HolderOf(identity.principal, identity.address),
                       .age_ms = options.first_attempt_age_ms(),
                       .wall_ms = now.wall_ms})) {
    return absl::OkStatus();
  }
  // A later retry would be older still.
  return FinalUnknownOutcome(
      fmt::format("the first attempt of this request was sent {} ms ago, and the cluster no longer "
                  "keeps all of your request ids from that time; read the current state before "
                  "you write again",
                  options.first_attempt_age_ms()));
}

absl::Status RequestHistory::Remember(Now now, const RequestIdentity& identity,
                                      absl::StatusOr<std::string> reply,
                                      std::vector<v1::MetadataRecord>& records) {
  const Offset offset = plan_.log().log_end_offset() + static_cast<int64_t>(records.size());
  KVORUM_ASSIGN_OR_RETURN(
      v1::MetadataRecord completed,
      CompleteRequest(identity, std::move(reply), {offset, plan_.epoch()}, now.wall_ms));
  if (auto expired = Forget(now, &completed.completed_request())) {
    records.push_back(*std::move(expired));
    completed.mutable_completed_request()->set_offset(offset.value() + 1);
  }
  records.push_back(std::move(completed));
  return absl::OkStatus();
}

v1::MetadataRecord RequestHistory::IdleRecord(Now now) {
  if (std::optional<v1::MetadataRecord> expired = Forget(now, nullptr)) {
    return *std::move(expired);
  }
  v1::MetadataRecord record;
  record.mutable_no_op();
  return record;
}

std::optional<v1::MetadataRecord> RequestHistory::Forget(Now now,
                                                         const v1::CompletedRequestRecord* added) {
  const Offset aged_below = ages_.AgedBelow(now.now, plan_.log().log_end_offset());
  std::optional<v1::MetadataRecord> record = ExpireRequests(
      plan_.latest()->requests(), retention_,
      {.added = added, .aged_below = aged_below > expired_below_ ? aged_below : Offset(0)});
  if (!record.has_value() || record->expire_requests().below_offset() == 0) {
    expired_below_ = aged_below;
  }
  return record;
}

}  // namespace kvorum::controller
