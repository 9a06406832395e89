#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "kvorum/v1/error.pb.h"

namespace kvorum {

// Why a request was refused. Each has one row in the table of errors.cc.
using v1::ErrorReason;

// What a caller may do with the same request.
enum class Retry { kNo, kSameNode, kOtherNode, kReadAgainFirst };
// What the refused request did to the state.
enum class Outcome { kNotExecuted, kUnknown, kCommitted };

struct ErrorInfo {
  ErrorReason reason;
  absl::StatusCode code;
  Retry retry;
  Outcome outcome;
  // The error code on the Kafka listener: that of Kafka's error of the same name, or of one that
  // makes a broker do the right thing. -1 is UNKNOWN_SERVER_ERROR.
  int16_t kafka_code = -1;
};

// The row of `reason`.
const ErrorInfo& GetErrorInfo(ErrorReason reason);
const std::string& ErrorReasonName(ErrorReason reason);  // as callers get it
std::optional<ErrorReason> ParseErrorReason(std::string_view name);
std::string_view RetryName(Retry retry);  // "no", "same_node", "other_node", "read_again_first"
std::string_view OutcomeName(Outcome outcome);  // "not_executed", "unknown", "committed"

// A status with the canonical code of `reason`, carrying the reason as a payload. `message` says
// what, which, the values, and what to do.
absl::Status MakeError(ErrorReason reason, std::string_view message);
absl::Status InvalidRequest(std::string_view message);  // of that reason

// The message as a string: Abseil's string_view need not be the standard one.
std::string MessageOf(const absl::Status& status);

// kUnknown for OK and for statuses not made by MakeError.
ErrorReason GetErrorReason(const absl::Status& status);

// Facts for machines that travel beside the reason, for example leader_id, leader_endpoint.
void SetErrorFact(absl::Status& status, std::string_view key, std::string_view value);
std::map<std::string, std::string> GetErrorFacts(const absl::Status& status);

}  // namespace kvorum
