#include "client/cli/output.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/util/json_util.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <iostream>
#include <sstream>
#include <string_view>
#include <utility>

#include "client/common/text/json_options.h"

namespace kvorum::client::cli {
namespace {

// What the user can do, by reason; empty where the message says it all.
std::string_view Advice(const CallError& error) {
  if (error.outcome == Outcome::kUnknown &&
      (error.reason == v1::OUTCOME_UNKNOWN || error.reason == v1::REQUEST_TIMED_OUT)) {
    return "the write may or may not have been applied; read the current state before you retry";
  }
  if (error.outcome == Outcome::kCommitted) {
    return "the write is committed";
  }
  switch (error.reason) {
    case v1::NOT_CONTROLLER:
    case v1::LEADER_NOT_AVAILABLE:
      return "the request was not executed; check with 'kvorumctl status' that a majority of the "
             "voters is up";
    case v1::CLASS_SHED:
      return "the request was not executed; the controller is overloaded, try again later";
    case v1::SHUTTING_DOWN:
      return "the request was not executed; the controller is stopping, try another with "
             "--endpoints";
    case v1::CLUSTER_NOT_INITIALIZED:
      return "for a new cluster run 'kvorumctl cluster init' once, with all its controllers in "
             "--endpoints";
    case v1::INCONSISTENT_CLUSTER_ID:
      return "these endpoints belong to another cluster";
    default:
      break;
  }
  if (error.code == grpc::StatusCode::UNAVAILABLE) {
    return "check --endpoints (or KVORUM_ENDPOINTS) and that the controllers run";
  }
  if (error.code == grpc::StatusCode::PERMISSION_DENIED) {
    return "the request was not executed; 'kvorumctl whoami' shows your principal";
  }
  if (error.code == grpc::StatusCode::UNAUTHENTICATED) {
    return "the request was not executed; check with 'kvorumctl tls check' that your certificate "
           "has the field named by the controllers' principal-source setting";
  }
  if (error.code == grpc::StatusCode::UNIMPLEMENTED && !error.from_server()) {
    return "the server does not implement this call; check that --endpoints names client "
           "listeners, not controller listeners, and that the controllers' release has this "
           "command";
  }
  if (error.code == grpc::StatusCode::DEADLINE_EXCEEDED) {
    return "raise --timeout, or see 'kvorumctl status'";
  }
  return "";
}

}  // namespace

bool IsReaderGone(const std::ostream& out) {
  pollfd reader{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  return &out == &std::cout && ::poll(&reader, 1, 0) > 0 &&
         (reader.revents & (POLLERR | POLLHUP)) != 0;
}

ExitCode ExitCodeFor(const CallError& error) {
  if (error.reason == v1::OUTCOME_UNKNOWN) {
    return ExitCode::kTimedOut;
  }
  switch (error.code) {
    case grpc::StatusCode::OK:
      return ExitCode::kOk;
    case grpc::StatusCode::NOT_FOUND:
      return ExitCode::kNotFound;
    case grpc::StatusCode::ALREADY_EXISTS:
    case grpc::StatusCode::ABORTED:
    case grpc::StatusCode::FAILED_PRECONDITION:
      return ExitCode::kConflict;
    case grpc::StatusCode::UNAVAILABLE:
    case grpc::StatusCode::RESOURCE_EXHAUSTED:
      return ExitCode::kUnavailable;
    case grpc::StatusCode::DEADLINE_EXCEEDED:
      return ExitCode::kTimedOut;
    case grpc::StatusCode::PERMISSION_DENIED:
    case grpc::StatusCode::UNAUTHENTICATED:
      return ExitCode::kNotAllowed;
    default:
      return ExitCode::kFailed;
  }
}

void PrintError(std::ostream& err, const CallError& error, const std::string& hint) {
  // Only what this program put together has lines.
  const std::string text = ToText(error);
  std::istringstream lines(
      text.empty() ? fmt::format("gRPC status {}, without a message", int{error.code}) : text);
  const char* before = "error: ";
  for (std::string line; std::getline(lines, line); before = "") {
    err << before << PlainText(line) << "\n";
  }
  const std::string advice = hint.empty() ? std::string(Advice(error)) : PlainText(hint);
  if (!advice.empty()) {
    err << "hint: " << advice << "\n";
  }
}

std::string ToJson(const google::protobuf::Message& message, bool on_one_line) {
  google::protobuf::util::JsonPrintOptions options = JsonOutputOptions();
  options.add_whitespace = !on_one_line;
  std::string json;
  const auto status = google::protobuf::util::MessageToJsonString(message, &json, options);
  if (!status.ok()) {
    throw JsonConversionError(std::string(status.message()));
  }
  return json;
}

std::string CountText(int64_t value) { return value < 0 ? "-" : fmt::format("{}", value); }

std::string TimeText(int64_t ms) {
  constexpr int64_t kYear10000Ms = 253'402'300'800'000;  // no time that is shown has more digits
  if (ms <= 0 || ms >= kYear10000Ms) {
    return "-";
  }
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(static_cast<std::time_t>(ms / 1'000)));
}

std::string AgeText(int64_t age_ms) {
  constexpr int64_t kSecondMs = 1000;
  constexpr int64_t kMinuteMs = 60 * kSecondMs;
  if (age_ms < 0) {
    return "-";
  }
  if (age_ms < kSecondMs) {
    return fmt::format("{} ms", age_ms);
  }
  return age_ms < kMinuteMs
             ? fmt::format("{:.1f} s", static_cast<double>(age_ms) / double{kSecondMs})
             : fmt::format("{:.1f} min", static_cast<double>(age_ms) / double{kMinuteMs});
}

std::string DiskStateText(v1::DiskState disk) {
  switch (disk) {
    case v1::DISK_STATE_SOUND:
      return "healthy";
    case v1::DISK_STATE_QUARANTINED:
      return "quarantined";
    case v1::DISK_STATE_UNBORN:
      return "not yet joined";
    case v1::DISK_STATE_FORGOTTEN:
      return "data lost";
    case v1::DISK_STATE_CLONED:
      return "cloned";
    case v1::DISK_STATE_NO_ROOM:
      return "full";
    default:
      return "-";
  }
}

std::string IdsText(const google::protobuf::RepeatedField<int32_t>& ids) {
  return ids.empty() ? "-" : fmt::format("{}", fmt::join(ids, ","));
}

std::string ReplicasText(const v1::PartitionInfo& partition) {
  std::string text;
  for (const int32_t broker : partition.replicas()) {
    text += fmt::format("{}{}{}", text.empty() ? "" : ",", broker,
                        broker == partition.leader() ? "*" : "");
  }
  return text;
}

std::string ElapsedText(std::chrono::steady_clock::duration elapsed) {
  const std::chrono::duration<double, std::milli> ms = elapsed;
  return fmt::format("{:.1f} ms", ms.count());
}

}  // namespace kvorum::client::cli
