#pragma once

#include <sys/types.h>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

namespace kvorum::client::cli {

// A command that never runs beyond a deadline, even if this process is stopped or killed. It runs
// in a process group of its own, led by a watchdog process. That sends the group SIGTERM `grace`
// before the deadline, or when this process is gone, and SIGKILL `grace` later, at the deadline at
// the latest. Deadlines are of TimeSinceBoot. One thread.
class SupervisedProcess {
 public:
  explicit SupervisedProcess(std::chrono::nanoseconds grace) : grace_(grace) {}
  ~SupervisedProcess();  // kills what is left of the group
  SupervisedProcess(const SupervisedProcess&) = delete;
  SupervisedProcess& operator=(const SupervisedProcess&) = delete;

  // `variables` are added to the environment. REQUIRES: `words` is not empty; called once.
  std::error_code Start(std::vector<std::string> words,
                        const std::map<std::string, std::string>& variables,
                        std::chrono::nanoseconds deadline);

  // These REQUIRE that Start has succeeded.
  void SetDeadline(std::chrono::nanoseconds deadline);
  void Signal(int signal) const;
  // The exit code as a shell tells it; absent: it still runs. Does not block.
  std::optional<int> Poll();
  // Whether it was sent a signal because of the deadline.
  bool WasCutShort() const;

 private:
  std::error_code StartWatchdog();
  void OnStopped(int signal);

  const std::chrono::nanoseconds grace_;
  std::chrono::nanoseconds deadline_{};
  pid_t watchdog_ = -1;  // and so the id of the group
  pid_t command_ = -1;
  int socket_ = -1;    // deadlines to the watchdog; a byte from it before its first signal
  int terminal_ = -1;  // opened when the command wants it
};

}  // namespace kvorum::client::cli
