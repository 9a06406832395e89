#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "client/cli/stop_signals.h"

namespace kvorum::client::cli {

// The lines that a command prints. It is run by /bin/sh and killed with this object; its stderr is
// ours. One thread.
class CommandOutput {
 public:
  explicit CommandOutput(const std::string& command);
  ~CommandOutput();
  CommandOutput(const CommandOutput&) = delete;
  CommandOutput& operator=(const CommandOutput&) = delete;

  // Waits for the next whole line. nullopt: `stop` is raised, the command has ended or never began,
  // or the line is longer than kMaxInputBytes.
  std::optional<std::string> NextLine(const StopSignals& stop);
  // Whether NextLine has one at hand.
  bool HasLine() const { return unread_.find('\n') != std::string::npos; }

 private:
  pid_t pid_ = -1;
  int fd_ = -1;
  std::string unread_;
};

}  // namespace kvorum::client::cli
