#include "client/status.h"

#include <fmt/format.h>
#include <google/protobuf/duration.pb.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <string_view>
#include <vector>

#include "client/common/text/message_text.h"
#include "client/cpp/src/failure.h"
#include "client/shown_text.h"

namespace kvorum::client {
namespace {

constexpr std::string_view kDomain = "kvorum";

// The messages of google.rpc are read by field number, because generated code for them would
// collide with an application's own copy.
constexpr int kStatusDetails = 3;
constexpr int kAnyTypeUrl = 1;
constexpr int kAnyValue = 2;
constexpr int kErrorInfoReason = 1;
constexpr int kErrorInfoDomain = 2;
constexpr int kErrorInfoMetadata = 3;
constexpr int kMapKey = 1;
constexpr int kMapValue = 2;
constexpr int kRetryInfoDelay = 1;

// Returns the strings or messages in one field, or none if `message` is malformed.
std::vector<std::string> WireValues(const std::string& message, int number) {
  google::protobuf::UnknownFieldSet fields;
  std::vector<std::string> values;
  const int count = fields.ParseFromString(message) ? fields.field_count() : 0;
  for (int i = 0; i < count; ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.number() == number &&
        field.type() == google::protobuf::UnknownField::TYPE_LENGTH_DELIMITED) {
      values.emplace_back(field.length_delimited());
    }
  }
  return values;
}

std::string WireValue(const std::string& message, int number) {
  const std::vector<std::string> values = WireValues(message, number);
  return values.empty() ? "" : values.back();
}

using ErrorFacts = std::map<std::string, std::string>;

std::string_view Get(const ErrorFacts& info, const char* key) {
  const auto found = info.find(key);
  return found == info.end() ? std::string_view() : std::string_view(found->second);
}

int32_t GetInt(const ErrorFacts& info, const char* key) {
  const std::string_view text = Get(info, key);
  int32_t value = -1;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() ? value : -1;
}

Outcome ParseOutcome(std::string_view text) {
  if (text == "not_executed") {
    return Outcome::kNotExecuted;
  }
  return text == "committed" ? Outcome::kCommitted : Outcome::kUnknown;
}

RetryAdvice ParseRetry(std::string_view text) {
  if (text == "same_node") {
    return RetryAdvice::kSameNode;
  }
  if (text == "other_node") {
    return RetryAdvice::kOtherNode;
  }
  return text == "read_again_first" ? RetryAdvice::kReadAgainFirst : RetryAdvice::kNo;
}

// Of whatever was sent: a time from now on, and one that can be counted.
std::chrono::milliseconds DelayOf(const google::protobuf::Duration& delay) {
  constexpr int64_t kMaxSeconds = 24 * 3600;
  constexpr int32_t kMaxNanos = 999'999'999;
  return std::chrono::milliseconds(std::clamp<int64_t>(delay.seconds(), 0, kMaxSeconds) * 1000 +
                                   std::clamp<int32_t>(delay.nanos(), 0, kMaxNanos) / 1'000'000);
}

void ReadErrorInfo(const std::string& message, CallError& error) {
  ErrorFacts info;
  for (const std::string& entry : WireValues(message, kErrorInfoMetadata)) {
    info[WireValue(entry, kMapKey)] = WireValue(entry, kMapValue);
  }
  error.reason_name = PlainText(WireValue(message, kErrorInfoReason));
  v1::ErrorReason reason = v1::UNKNOWN;
  if (v1::ErrorReason_Parse(error.reason_name, &reason)) {
    error.reason = reason;
  }
  error.outcome = ParseOutcome(Get(info, "outcome"));
  error.retry = ParseRetry(Get(info, "retry"));
  error.leader_endpoint = std::string(Get(info, "leader_endpoint"));
  error.leader_id = GetInt(info, "leader_id");
  error.leader_epoch = GetInt(info, "leader_epoch");
  error.node_id = GetInt(info, "node_id");
  error.metadata = std::move(info);
}

}  // namespace

CallError ParseStatus(const grpc::Status& status) {
  CallError error;
  error.code = status.error_code();
  error.message = PlainText(status.error_message());
  error.outcome = IsRefusal(error.code) ? Outcome::kNotExecuted : Outcome::kUnknown;
  for (const std::string& detail : WireValues(status.error_details(), kStatusDetails)) {
    const std::string type = WireValue(detail, kAnyTypeUrl);
    const std::string value = WireValue(detail, kAnyValue);
    google::protobuf::Duration delay;
    if (type.ends_with("/google.rpc.ErrorInfo") && WireValue(value, kErrorInfoDomain) == kDomain) {
      ReadErrorInfo(value, error);
    } else if (type.ends_with("/google.rpc.RetryInfo") &&
               delay.ParseFromString(WireValue(value, kRetryInfoDelay))) {
      error.retry_delay = DelayOf(delay);
    }
  }
  return error;
}

CallError ItemError(const v1::ItemStatus& status) {
  CallError error;
  error.code = static_cast<grpc::StatusCode>(status.code());
  error.reason_name = PlainText(status.reason());
  v1::ErrorReason reason = v1::UNKNOWN;
  if (v1::ErrorReason_Parse(status.reason(), &reason)) {
    error.reason = reason;
  }
  error.outcome = reason == v1::OUTCOME_UNKNOWN ? Outcome::kUnknown : Outcome::kNotExecuted;
  error.message = PlainText(status.message());
  return error;
}

CallError LocalError(grpc::StatusCode code, std::string message) {
  CallError error;
  error.code = code;
  error.outcome = Outcome::kNotExecuted;
  error.message = std::move(message);
  return error;
}

std::optional<CallError> FindTextFault(const google::protobuf::Message& request) {
  const std::string field = FindBadText(request);
  if (field.empty()) {
    return std::nullopt;
  }
  CallError error = LocalError(grpc::StatusCode::INVALID_ARGUMENT, field + " is not UTF-8");
  error.reason = v1::INVALID_REQUEST;
  return error;
}

std::string ToText(const CallError& error) {
  if (!error.from_server() && error.reason == v1::UNKNOWN) {
    return error.message;
  }
  const std::string name =
      error.from_server() ? error.reason_name : v1::ErrorReason_Name(error.reason);
  return fmt::format("{}: {}", name, error.message);
}

absl::Status ToAbslStatus(const CallError& error) {
  return absl::Status(static_cast<absl::StatusCode>(error.code), ToText(error));
}

std::string OutcomeText(Outcome outcome) {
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

}  // namespace kvorum::client
