#pragma once

#include <google/protobuf/message.h>

#include <chrono>
#include <cstdint>
#include <ostream>
#include <stdexcept>
#include <string>
#include <vector>

#include "client/flags/table.h"
#include "client/shown_text.h"
#include "client/status.h"
#include "kvorum/v1/common.pb.h"
#include "kvorum/v1/quorum.pb.h"
#include "kvorum/v1/topic.pb.h"

namespace kvorum::client::cli {

// Of every kvorumctl command; scripts rely on them.
enum class ExitCode : int {
  kOk = 0,
  kFailed = 1,       // refused for a reason of its own, broken, or its output cannot be written
  kUsage = 2,        // the command line is wrong; nothing was sent
  kNotFound = 3,     // also: unknown topic, broker, key
  kConflict = 4,     // exists already, or a precondition or version does not hold
  kUnavailable = 5,  // no controller reachable, no leader, or overloaded; nothing was carried out
  kTimedOut = 6,     // no answer in time; a write may or may not have been carried out
  kUnhealthy = 7,    // `status` found no active controller, or `bench` a disk too slow
  kNotAllowed = 8,   // who asks may not do that, or is refused as a whole; nothing was carried out
};

// Whether `out` is this process's stdout and a pipe that was closed at the other end.
bool IsReaderGone(const std::ostream& out);

enum class OutputFormat { kTable, kJson, kYaml };

ExitCode ExitCodeFor(const CallError& error);

// Reason, message and what to do: `hint`, unless it is empty, instead of what the error suggests.
void PrintError(std::ostream& err, const CallError& error, const std::string& hint = "");

// RunCli reports this exception and exits with code 1.
class JsonConversionError : public std::runtime_error {
 public:
  explicit JsonConversionError(const std::string& cause)
      : std::runtime_error(
            "the request was executed, but its response cannot be printed as JSON: " + cause) {}
};

// Protobuf JSON with the field names of the .proto files and all fields present. Throws
// JsonConversionError if the message has no JSON form, such as a duration that is out of range.
std::string ToJson(const google::protobuf::Message& message, bool on_one_line);

// "-" when negative: the answering node does not know.
std::string CountText(int64_t value);
// "2026-08-09T10:11:12Z"; "-": no such time.
std::string TimeText(int64_t ms);
// "12 ms", "3.4 s", "2.0 min", or "-".
std::string AgeText(int64_t age_ms);
// Returns the name that the web UI and the glossary also use, or "-" if the state is unknown.
std::string DiskStateText(v1::DiskState disk);
// "1,2,3"; "-" if there are none.
std::string IdsText(const google::protobuf::RepeatedField<int32_t>& ids);
// Replicas in order of preference, the leader marked.
std::string ReplicasText(const v1::PartitionInfo& partition);
std::string ElapsedText(std::chrono::steady_clock::duration elapsed);

}  // namespace kvorum::client::cli
