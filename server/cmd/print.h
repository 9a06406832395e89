#pragma once

#include <google/protobuf/message.h>

#include <string>

#include "absl/status/status.h"
#include "client/shown_text.h"

namespace kvorum {

// Writes a command's output to stdout. If the disk is full or the pipe is closed, the process exits
// with kExitOutputLost, so use it only where exiting leaves nothing half done.
void Write(const std::string& text);

// Flushes stdout and returns `exit_code`. Exits like Write() if the output was lost.
int FinishOutput(int exit_code);

// Formats and writes output. Strings in `args` are untrusted, so each is escaped to one line.
template <typename... Args>
void Print(fmt::format_string<client::Shown<Args>...> format, const Args&... args) {
  Write(client::Format<Args...>(format, args...));
}

// Prints one line to stderr after the program's name. Write errors are ignored.
void PrintError(const std::string& message);

// Works like ShortDebugString, but does not escape UTF-8 text.
std::string OneLine(const google::protobuf::Message& message);

// Prints one line of protobuf JSON to stdout, with the field names of the .proto files.
void PrintJsonLine(const google::protobuf::Message& message);

// Prints `status` on stderr and returns the exit code for it; kExitOk for OK.
int ExitCodeOf(const absl::Status& status);

}  // namespace kvorum
