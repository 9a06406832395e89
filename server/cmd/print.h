#pragma once

#include <google/protobuf/message.h>

#include <string>

#include "absl/status/status.h"
#include "client/shown_text.h"

namespace kvorum {

// Writes on stdout what a command was asked for. If that finds no room, or nobody who reads it, the
// process says so and ends with kExitOutputLost: for commands that leave nothing half done then.
void Write(const std::string& text);

// The same at the end of a command: `exit_code`, if all that was written has arrived.
int FinishOutput(int exit_code);

// Texts among `args` may be anybody's, and are shown as one line.
template <typename... Args>
void Print(fmt::format_string<client::Shown<Args>...> format, const Args&... args) {
  Write(client::Format<Args...>(format, args...));
}

// One line on stderr, behind the program's name. Whether it can be written changes nothing.
void PrintError(const std::string& message);

// As ShortDebugString, but text is shown as text.
std::string OneLine(const google::protobuf::Message& message);

// One line of protobuf JSON on stdout, with the field names of the .proto files.
void PrintJsonLine(const google::protobuf::Message& message);

// Prints `status` on stderr and returns the exit code for it; kExitOk for OK.
int ExitCodeOf(const absl::Status& status);

}  // namespace kvorum
