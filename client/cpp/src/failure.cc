#include "client/cpp/src/failure.h"

#include "kvorum/v1/session.pb.h"

namespace kvorum::client {
namespace {

// A controller that opens sessions has all methods of their service.
ServedMethods::Method ServedKeyOf(ServedMethods::Method method) {
  const ServedMethods::Method open_session = v1::OpenSessionRequest::descriptor();
  return method != nullptr && method->file() == open_session->file() ? open_session : method;
}

}  // namespace

Failure Classify(const CallError& error) {
  const bool is_advised =
      error.retry == RetryAdvice::kOtherNode || error.retry == RetryAdvice::kSameNode;
  const bool is_lost = error.retry != RetryAdvice::kNo || !error.from_server();
  if ((error.outcome == Outcome::kNotExecuted && is_advised) ||
      (error.outcome == Outcome::kUnknown && is_lost)) {
    return Failure::kTransient;
  }
  switch (error.reason) {
    case v1::SESSION_EXPIRED:
    case v1::STALE_BROKER_EPOCH:
    case v1::BROKER_ID_NOT_REGISTERED:
    case v1::GENERATION_MISMATCH:
    case v1::POSITION_DISCARDED:
    case v1::POSITION_OUT_OF_RANGE:
      return Failure::kOutdated;
    case v1::INCONSISTENT_CLUSTER_ID:
    case v1::UNSUPPORTED_VERSION:
      return Failure::kPermanent;
    default:
      return IsRefusal(error.code) ? Failure::kPermanent : Failure::kRejected;
  }
}

bool IsRefusal(grpc::StatusCode code) {
  return code == grpc::StatusCode::INVALID_ARGUMENT || code == grpc::StatusCode::UNIMPLEMENTED ||
         code == grpc::StatusCode::UNAUTHENTICATED || code == grpc::StatusCode::PERMISSION_DENIED;
}

bool IsRefusal(const grpc::Status& status) { return IsRefusal(status.error_code()); }

bool IsDenial(const CallError& error) {
  return error.code == grpc::StatusCode::UNAUTHENTICATED ||
         error.code == grpc::StatusCode::PERMISSION_DENIED;
}

bool IsTimeout(const CallError& error) { return error.code == grpc::StatusCode::DEADLINE_EXCEEDED; }

grpc::Status NoAnswerInTime() { return {grpc::StatusCode::DEADLINE_EXCEEDED, "no answer in time"}; }

CallError AsUnknownOutcome(CallError error) {
  if (error.from_server() && error.outcome == Outcome::kUnknown) {
    return error;
  }
  error.code = IsTimeout(error) ? error.code : grpc::StatusCode::UNKNOWN;
  error.reason = v1::OUTCOME_UNKNOWN;
  error.reason_name.clear();
  error.outcome = Outcome::kUnknown;
  error.retry = RetryAdvice::kReadAgainFirst;
  return error;
}

void ServedMethods::Add(Method method) {
  const std::scoped_lock lock(mutex_);
  served_.insert(ServedKeyOf(method));
}

CallError ServedMethods::Parse(Method method, const grpc::Status& status) const {
  CallError error = ParseStatus(status);
  const std::scoped_lock lock(mutex_);
  if (method != nullptr && !error.from_server() && IsRefusal(error.code) &&
      served_.contains(ServedKeyOf(method))) {
    error.retry = RetryAdvice::kOtherNode;
  }
  return error;
}

}  // namespace kvorum::client
