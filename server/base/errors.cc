#include "server/base/errors.h"

#include <array>

#include "absl/strings/cord.h"
#include "absl/strings/string_view.h"
#include "server/base/check.h"

namespace kvorum {
namespace {

constexpr char kReasonUrl[] = "kvorum/reason";
constexpr char kFactPrefix[] = "kvorum/fact/";

using absl::StatusCode;

constexpr auto kErrors = std::to_array<ErrorInfo>({
    {ErrorReason::UNKNOWN, StatusCode::kUnknown, Retry::kNo, Outcome::kUnknown},
    {ErrorReason::NOT_CONTROLLER, StatusCode::kUnavailable, Retry::kOtherNode,
     Outcome::kNotExecuted, 41},
    {ErrorReason::LEADER_NOT_AVAILABLE, StatusCode::kUnavailable, Retry::kSameNode,
     Outcome::kNotExecuted, 41},
    // UNKNOWN, not UNAVAILABLE: stock retry policies replay UNAVAILABLE, and this may have
    // committed.
    {ErrorReason::OUTCOME_UNKNOWN, StatusCode::kUnknown, Retry::kReadAgainFirst, Outcome::kUnknown,
     41},
    {ErrorReason::INCONSISTENT_CLUSTER_ID, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted, 104},
    {ErrorReason::INVALID_REQUEST, StatusCode::kInvalidArgument, Retry::kNo, Outcome::kNotExecuted,
     42},
    {ErrorReason::REQUEST_TOO_LARGE, StatusCode::kInvalidArgument, Retry::kNo,
     Outcome::kNotExecuted, 44},
    {ErrorReason::CLASS_SHED, StatusCode::kResourceExhausted, Retry::kSameNode,
     Outcome::kNotExecuted, 7},
    {ErrorReason::SHUTTING_DOWN, StatusCode::kUnavailable, Retry::kOtherNode, Outcome::kNotExecuted,
     41},
    {ErrorReason::UNIMPLEMENTED_FIELD, StatusCode::kUnimplemented, Retry::kNo,
     Outcome::kNotExecuted},
    {ErrorReason::REQUEST_TIMED_OUT, StatusCode::kDeadlineExceeded, Retry::kReadAgainFirst,
     Outcome::kUnknown, 7},
    {ErrorReason::INVALID_VOTER_KEY, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted, 125},
    {ErrorReason::FENCED_LEADER_EPOCH, StatusCode::kFailedPrecondition, Retry::kReadAgainFirst,
     Outcome::kNotExecuted, 74},
    {ErrorReason::UNKNOWN_LEADER_EPOCH, StatusCode::kFailedPrecondition, Retry::kReadAgainFirst,
     Outcome::kNotExecuted, 75},
    {ErrorReason::NOT_LEADER_OR_FOLLOWER, StatusCode::kFailedPrecondition, Retry::kOtherNode,
     Outcome::kNotExecuted, 6},
    {ErrorReason::CORRUPT_LOG, StatusCode::kDataLoss, Retry::kOtherNode, Outcome::kNotExecuted},
    {ErrorReason::STALE_BROKER_EPOCH, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted, 77},
    {ErrorReason::DUPLICATE_BROKER_REGISTRATION, StatusCode::kAlreadyExists, Retry::kSameNode,
     Outcome::kNotExecuted, 101},
    {ErrorReason::BROKER_ID_NOT_REGISTERED, StatusCode::kNotFound, Retry::kNo,
     Outcome::kNotExecuted, 102},
    {ErrorReason::INVALID_REGISTRATION, StatusCode::kInvalidArgument, Retry::kNo,
     Outcome::kNotExecuted, 119},
    {ErrorReason::TOPIC_ALREADY_EXISTS, StatusCode::kAlreadyExists, Retry::kNo,
     Outcome::kNotExecuted, 36},
    {ErrorReason::UNKNOWN_TOPIC_OR_PARTITION, StatusCode::kNotFound, Retry::kNo,
     Outcome::kNotExecuted, 3},
    {ErrorReason::UNKNOWN_TOPIC_ID, StatusCode::kNotFound, Retry::kNo, Outcome::kNotExecuted, 100},
    {ErrorReason::INVALID_TOPIC_EXCEPTION, StatusCode::kInvalidArgument, Retry::kNo,
     Outcome::kNotExecuted, 17},
    {ErrorReason::INVALID_PARTITIONS, StatusCode::kInvalidArgument, Retry::kNo,
     Outcome::kNotExecuted, 37},
    {ErrorReason::INVALID_REPLICATION_FACTOR, StatusCode::kInvalidArgument, Retry::kNo,
     Outcome::kNotExecuted, 38},
    {ErrorReason::INVALID_REPLICA_ASSIGNMENT, StatusCode::kInvalidArgument, Retry::kNo,
     Outcome::kNotExecuted, 39},
    {ErrorReason::POLICY_VIOLATION, StatusCode::kInvalidArgument, Retry::kNo, Outcome::kNotExecuted,
     44},
    {ErrorReason::INVALID_UPDATE_VERSION, StatusCode::kAborted, Retry::kReadAgainFirst,
     Outcome::kNotExecuted, 95},
    {ErrorReason::INELIGIBLE_REPLICA, StatusCode::kFailedPrecondition, Retry::kReadAgainFirst,
     Outcome::kNotExecuted, 107},
    {ErrorReason::NEW_LEADER_ELECTED, StatusCode::kFailedPrecondition, Retry::kReadAgainFirst,
     Outcome::kCommitted, 108},
    {ErrorReason::TOPIC_DELETION_DISABLED, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted, 73},
    {ErrorReason::THROTTLING_QUOTA_EXCEEDED, StatusCode::kResourceExhausted, Retry::kNo,
     Outcome::kNotExecuted, 89},
    {ErrorReason::UNKNOWN_KEY, StatusCode::kNotFound, Retry::kNo, Outcome::kNotExecuted},
    {ErrorReason::INVALID_KEY, StatusCode::kInvalidArgument, Retry::kNo, Outcome::kNotExecuted},
    {ErrorReason::VALUE_TOO_LARGE, StatusCode::kInvalidArgument, Retry::kNo, Outcome::kNotExecuted},
    {ErrorReason::GENERATION_MISMATCH, StatusCode::kFailedPrecondition, Retry::kReadAgainFirst,
     Outcome::kNotExecuted},
    {ErrorReason::POSITION_DISCARDED, StatusCode::kOutOfRange, Retry::kReadAgainFirst,
     Outcome::kNotExecuted},
    {ErrorReason::POSITION_OUT_OF_RANGE, StatusCode::kOutOfRange, Retry::kReadAgainFirst,
     Outcome::kNotExecuted, 99},
    {ErrorReason::POSITION_NOT_REACHED, StatusCode::kDeadlineExceeded, Retry::kSameNode,
     Outcome::kNotExecuted},
    {ErrorReason::SNAPSHOT_NOT_FOUND, StatusCode::kNotFound, Retry::kSameNode,
     Outcome::kNotExecuted, 98},
    {ErrorReason::REQUEST_ID_REUSED, StatusCode::kInvalidArgument, Retry::kNo,
     Outcome::kNotExecuted},
    // ABORTED: not the page but the whole list is to be asked for again.
    {ErrorReason::PAGE_TOKEN_EXPIRED, StatusCode::kAborted, Retry::kReadAgainFirst,
     Outcome::kNotExecuted},
    {ErrorReason::DUPLICATE_VOTER, StatusCode::kAlreadyExists, Retry::kNo, Outcome::kNotExecuted,
     126},
    {ErrorReason::VOTER_NOT_FOUND, StatusCode::kNotFound, Retry::kNo, Outcome::kNotExecuted, 127},
    {ErrorReason::VOTER_NOT_CAUGHT_UP, StatusCode::kFailedPrecondition, Retry::kSameNode,
     Outcome::kNotExecuted},
    {ErrorReason::VOTER_CHANGE_PENDING, StatusCode::kFailedPrecondition, Retry::kSameNode,
     Outcome::kNotExecuted},
    {ErrorReason::VOTER_UNREACHABLE, StatusCode::kUnavailable, Retry::kNo, Outcome::kNotExecuted},
    {ErrorReason::LAST_VOTER, StatusCode::kFailedPrecondition, Retry::kNo, Outcome::kNotExecuted},
    {ErrorReason::QUORUM_AT_RISK, StatusCode::kFailedPrecondition, Retry::kSameNode,
     Outcome::kNotExecuted},
    {ErrorReason::OTHER_LEADER_ELECTED, StatusCode::kAborted, Retry::kReadAgainFirst,
     Outcome::kUnknown},
    {ErrorReason::OBSERVER_ONLY, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted},
    {ErrorReason::CLUSTER_NOT_INITIALIZED, StatusCode::kUnavailable, Retry::kOtherNode,
     Outcome::kNotExecuted},
    {ErrorReason::CLUSTER_ALREADY_INITIALIZED, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted},
    {ErrorReason::INVALID_CONFIG, StatusCode::kInvalidArgument, Retry::kNo, Outcome::kNotExecuted,
     40},
    {ErrorReason::DUPLICATE_RESOURCE, StatusCode::kInvalidArgument, Retry::kNo,
     Outcome::kNotExecuted, 92},
    {ErrorReason::RESOURCE_NOT_FOUND, StatusCode::kNotFound, Retry::kNo, Outcome::kNotExecuted, 91},
    {ErrorReason::UNACCEPTABLE_CREDENTIAL, StatusCode::kInvalidArgument, Retry::kNo,
     Outcome::kNotExecuted, 93},
    {ErrorReason::UNSUPPORTED_SASL_MECHANISM, StatusCode::kInvalidArgument, Retry::kNo,
     Outcome::kNotExecuted, 33},
    {ErrorReason::UNSUPPORTED_VERSION, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted, 35},
    {ErrorReason::BROKER_NOT_AVAILABLE, StatusCode::kFailedPrecondition, Retry::kReadAgainFirst,
     Outcome::kNotExecuted, 8},
    // FAILED_PRECONDITION, not RESOURCE_EXHAUSTED: trying again does not help until something goes.
    {ErrorReason::LIMIT_EXCEEDED, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted, 44},
    {ErrorReason::DISK_SPACE_LOW, StatusCode::kResourceExhausted, Retry::kNo, Outcome::kNotExecuted,
     44},
    {ErrorReason::TOPIC_AUTHORIZATION_FAILED, StatusCode::kPermissionDenied, Retry::kNo,
     Outcome::kNotExecuted, 29},
    {ErrorReason::CLUSTER_AUTHORIZATION_FAILED, StatusCode::kPermissionDenied, Retry::kNo,
     Outcome::kNotExecuted, 31},
    {ErrorReason::GROUP_AUTHORIZATION_FAILED, StatusCode::kPermissionDenied, Retry::kNo,
     Outcome::kNotExecuted, 30},
    {ErrorReason::ENTRY_AUTHORIZATION_FAILED, StatusCode::kPermissionDenied, Retry::kNo,
     Outcome::kNotExecuted},
    {ErrorReason::UNACCEPTABLE_CERTIFICATE, StatusCode::kUnauthenticated, Retry::kNo,
     Outcome::kNotExecuted},
    {ErrorReason::ELECTION_NOT_NEEDED, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted, 84},
    {ErrorReason::PREFERRED_LEADER_NOT_AVAILABLE, StatusCode::kFailedPrecondition,
     Retry::kReadAgainFirst, Outcome::kNotExecuted, 80},
    {ErrorReason::ELIGIBLE_LEADERS_NOT_AVAILABLE, StatusCode::kFailedPrecondition,
     Retry::kReadAgainFirst, Outcome::kNotExecuted, 83},
    {ErrorReason::NO_REASSIGNMENT_IN_PROGRESS, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted, 85},
    {ErrorReason::UNSAFE_OPERATION, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted},
    {ErrorReason::SESSION_EXPIRED, StatusCode::kNotFound, Retry::kNo, Outcome::kNotExecuted},
    {ErrorReason::ENTRY_LOCKED, StatusCode::kFailedPrecondition, Retry::kNo, Outcome::kNotExecuted},
    {ErrorReason::NOT_A_LOCK, StatusCode::kFailedPrecondition, Retry::kNo, Outcome::kNotExecuted},
    {ErrorReason::LOCK_NOT_HELD, StatusCode::kFailedPrecondition, Retry::kNo,
     Outcome::kNotExecuted},
});

absl::string_view ToAbsl(std::string_view text) { return {text.data(), text.size()}; }

}  // namespace

const ErrorInfo& GetErrorInfo(ErrorReason reason) {
  for (const ErrorInfo& row : kErrors) {
    if (row.reason == reason) {
      return row;
    }
  }
  KVORUM_CHECK(false, "no row for reason {}", static_cast<int>(reason));
}

const std::string& ErrorReasonName(ErrorReason reason) { return v1::ErrorReason_Name(reason); }

std::optional<ErrorReason> ParseErrorReason(std::string_view name) {
  ErrorReason reason;
  return v1::ErrorReason_Parse(std::string(name), &reason) ? std::optional(reason) : std::nullopt;
}

std::string_view RetryName(Retry retry) {
  switch (retry) {
    case Retry::kNo:
      return "no";
    case Retry::kSameNode:
      return "same_node";
    case Retry::kOtherNode:
      return "other_node";
    case Retry::kReadAgainFirst:
      return "read_again_first";
  }
  return "no";
}

std::string_view OutcomeName(Outcome outcome) {
  switch (outcome) {
    case Outcome::kNotExecuted:
      return "not_executed";
    case Outcome::kUnknown:
      return "unknown";
    case Outcome::kCommitted:
      return "committed";
  }
  return "unknown";
}

absl::Status MakeError(ErrorReason reason, std::string_view message) {
  absl::Status status(GetErrorInfo(reason).code, ToAbsl(message));
  status.SetPayload(kReasonUrl, absl::Cord(ErrorReasonName(reason)));
  return status;
}

absl::Status InvalidRequest(std::string_view message) {
  return MakeError(ErrorReason::INVALID_REQUEST, message);
}

std::string MessageOf(const absl::Status& status) {
  return std::string(status.message().data(), status.message().size());
}

ErrorReason GetErrorReason(const absl::Status& status) {
  const absl::optional<absl::Cord> payload = status.GetPayload(kReasonUrl);
  if (!payload.has_value()) {
    return ErrorReason::UNKNOWN;
  }
  return ParseErrorReason(std::string(*payload)).value_or(ErrorReason::UNKNOWN);
}

void SetErrorFact(absl::Status& status, std::string_view key, std::string_view value) {
  status.SetPayload(kFactPrefix + std::string(key), absl::Cord(ToAbsl(value)));
}

std::map<std::string, std::string> GetErrorFacts(const absl::Status& status) {
  std::map<std::string, std::string> facts;
  status.ForEachPayload([&facts](absl::string_view url, const absl::Cord& value) {
    const std::string key(url);
    if (key.starts_with(kFactPrefix)) {
      facts[key.substr(sizeof(kFactPrefix) - 1)] = std::string(value);
    }
  });
  return facts;
}

}  // namespace kvorum
