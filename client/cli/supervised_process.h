#pragma once

#include <sys/types.h>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

namespace kvorum::client::cli {

// Runs a command that cannot outlive a deadline, even if this process is stopped or killed. The
// command runs in its own process group, led by a watchdog process. The watchdog sends the group
// SIGTERM `grace` before the deadline, or when this process exits. SIGKILL follows after `grace`,
// and no later than the deadline. Deadlines use TimeSinceBoot. Use from one thread.
class SupervisedProcess {
 public:
  explicit SupervisedProcess(std::chrono::nanoseconds grace) : grace_(grace) {}
  ~SupervisedProcess();  // kills the remaining processes of the group
  SupervisedProcess(const SupervisedProcess&) = delete;
  SupervisedProcess& operator=(const SupervisedProcess&) = delete;

  // `variables` are added to the environment. REQUIRES: `words` is not empty; called once.
  std::error_code Start(std::vector<std::string> words,
                        const std::map<std::string, std::string>& variables,
                        std::chrono::nanoseconds deadline);

  // These REQUIRE that Start has succeeded.
  void SetDeadline(std::chrono::nanoseconds deadline);
  void Signal(int signal) const;
  // Returns the shell-style exit code, or nullopt if the command is still running. Does not block.
  std::optional<int> Poll();
  // Returns true if the command was signaled because of the deadline.
  bool WasCutShort() const;
  // Returns true if SIGINT killed the command while it owned the terminal.
  bool WasInterruptedOnTerminal() const;

 private:
  std::error_code StartWatchdog();
  void OnStopped(int signal);

  const std::chrono::nanoseconds grace_;
  std::chrono::nanoseconds deadline_{};
  pid_t watchdog_ = -1;  // also the process group id
  pid_t command_ = -1;
  bool died_of_interrupt_ = false;
  int socket_ = -1;    // sends deadlines; receives a byte before the watchdog's first signal
  int terminal_ = -1;  // opened when the command needs it
};

}  // namespace kvorum::client::cli
