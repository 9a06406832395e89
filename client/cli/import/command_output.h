#pragma once

#include <sys/types.h>

#include <chrono>
#include <optional>
#include <ostream>
#include <string>

#include "client/cli/stop_signals.h"

namespace kvorum::client::cli {

// Runs a command with /bin/sh and reads its output by line. A password prompt is passed on to
// `err`. The command inherits stderr and is killed by the destructor. Use from one thread.
class CommandOutput {
 public:
  CommandOutput(const std::string& command, std::ostream& err);
  ~CommandOutput();
  CommandOutput(const CommandOutput&) = delete;
  CommandOutput& operator=(const CommandOutput&) = delete;

  // Waits for the next complete line. Returns nullopt if `stop` is raised, the command has exited
  // or failed to start, or the line is longer than kMaxInputBytes.
  std::optional<std::string> NextLine(const StopSignals& stop);
  // Waits as NextLine does, but for at most `timeout`, and leaves the line in the buffer.
  bool AwaitLine(const StopSignals& stop, std::chrono::milliseconds timeout);
  // Returns true if a complete line is buffered.
  bool HasLine() const { return unread_.find('\n') != std::string::npos; }

 private:
  std::ostream& err_;
  pid_t pid_ = -1;
  int fd_ = -1;
  std::string unread_;
};

}  // namespace kvorum::client::cli
