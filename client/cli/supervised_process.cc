#include "client/cli/supervised_process.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>

#include "client/session.h"

namespace kvorum::client::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;

// Returns a short poll timeout, because poll does not count time while the machine is suspended.
int PollStepMs(nanoseconds until) {
  const auto left = std::chrono::ceil<milliseconds>(until - TimeSinceBoot());
  return static_cast<int>(std::clamp<int64_t>(left.count(), 0, 50));
}

// Runs in the forked child of a multithreaded process, so it must not allocate or take locks.
[[noreturn]] void RunWatchdog(int socket, nanoseconds deadline, nanoseconds grace) {
  ::setpgid(0, 0);
  ::prctl(PR_SET_NAME, "lock-watchdog");  // so that it survives `killall kvorumctl`
  ::dup2(socket, STDIN_FILENO);
  ::closefrom(STDOUT_FILENO);
  pollfd parent{.fd = STDIN_FILENO, .events = POLLIN};
  while (true) {
    if (::poll(&parent, 1, PollStepMs(deadline - grace)) > 0) {
      if (::recv(parent.fd, &deadline, sizeof deadline, 0) <= 0) {
        break;
      }
    } else if (TimeSinceBoot() >= deadline - grace) {
      break;
    }
  }
  ::send(parent.fd, "!", 1, MSG_NOSIGNAL);
  ::kill(-::getpid(), SIGTERM);
  for (deadline = std::min(deadline, TimeSinceBoot() + grace); TimeSinceBoot() < deadline;) {
    ::poll(nullptr, 0, PollStepMs(deadline));
  }
  ::kill(-::getpid(), SIGKILL);
  ::_exit(1);
}

std::vector<std::string> EnvironmentWith(const std::map<std::string, std::string>& variables) {
  std::vector<std::string> all;
  for (char** next = environ; *next != nullptr; ++next) {
    const std::string pair = *next;
    if (!variables.contains(pair.substr(0, pair.find('=')))) {
      all.push_back(pair);
    }
  }
  for (const auto& [name, value] : variables) {
    all.emplace_back(name).append("=").append(value);
  }
  return all;
}

std::vector<char*> NullTerminated(std::vector<std::string>& texts) {
  std::vector<char*> pointers(texts.size() + 1, nullptr);
  std::transform(texts.begin(), texts.end(), pointers.begin(),
                 [](std::string& text) { return text.data(); });
  return pointers;
}

}  // namespace

SupervisedProcess::~SupervisedProcess() {
  if (terminal_ >= 0) {
    if (::tcgetpgrp(terminal_) == watchdog_) {
      const auto before = std::signal(SIGTTOU, SIG_IGN);  // else tcsetpgrp would stop this process
      ::tcsetpgrp(terminal_, ::getpgrp());
      std::signal(SIGTTOU, before);
    }
    ::close(terminal_);
  }
  if (watchdog_ > 0) {
    ::kill(-watchdog_, SIGKILL);
    ::waitpid(watchdog_, nullptr, 0);
  }
  if (socket_ >= 0) {
    ::close(socket_);
  }
}

std::error_code SupervisedProcess::StartWatchdog() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0) {
    return {errno, std::generic_category()};
  }
  socket_ = ends[0];
  // The watchdog keeps all signals blocked, because signals to the group are meant for the command.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  watchdog_ = ::fork();
  if (watchdog_ == 0) {
    RunWatchdog(ends[1], deadline_, grace_);
  }
  const int error = watchdog_ < 0 || ::setpgid(watchdog_, watchdog_) != 0 ? errno : 0;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  ::close(ends[1]);
  return {error, std::generic_category()};
}

std::error_code SupervisedProcess::Start(std::vector<std::string> words,
                                         const std::map<std::string, std::string>& variables,
                                         nanoseconds deadline) {
  deadline_ = deadline;
  if (const std::error_code error = StartWatchdog()) {
    return error;
  }
  sigset_t ignored_here;
  sigemptyset(&ignored_here);
  sigaddset(&ignored_here, SIGPIPE);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF);
  ::posix_spawnattr_setpgroup(&attributes, watchdog_);
  ::posix_spawnattr_setsigdefault(&attributes, &ignored_here);
  std::vector<std::string> environment = EnvironmentWith(variables);
  const int error =
      ::posix_spawnp(&command_, words.front().c_str(), nullptr, &attributes,
                     NullTerminated(words).data(), NullTerminated(environment).data());
  ::posix_spawnattr_destroy(&attributes);
  return {error, std::generic_category()};
}

void SupervisedProcess::SetDeadline(nanoseconds deadline) {
  if (deadline != deadline_) {
    deadline_ = deadline;
    ::send(socket_, &deadline, sizeof deadline, MSG_NOSIGNAL);
  }
  if (TimeSinceBoot() >= deadline) {
    Signal(SIGKILL);  // the watchdog may have been stopped or killed itself
  }
}

void SupervisedProcess::Signal(int signal) const { ::kill(-watchdog_, signal); }

std::optional<int> SupervisedProcess::Poll() {
  int status = 0;
  if (::waitpid(command_, &status, WNOHANG | WUNTRACED) <= 0) {
    return std::nullopt;
  }
  if (WIFSTOPPED(status)) {
    OnStopped(WSTOPSIG(status));
    return std::nullopt;
  }
  died_of_interrupt_ = WIFSIGNALED(status) && WTERMSIG(status) == SIGINT;
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

// Handles a stopped command. It gets the terminal only on demand, because other processes in a
// pipeline may need it. A later Ctrl-Z is undone, since the shell would not notice it.
void SupervisedProcess::OnStopped(int signal) {
  if (signal == SIGSTOP) {
    return;
  }
  if (terminal_ < 0) {
    terminal_ = ::open("/dev/tty", O_RDWR | O_CLOEXEC);
  }
  // In a background job, this stops our process too, until the user runs `fg`.
  if (::tcgetpgrp(terminal_) == watchdog_ || ::tcsetpgrp(terminal_, watchdog_) == 0) {
    Signal(SIGCONT);
  }
}

bool SupervisedProcess::WasInterruptedOnTerminal() const {
  return died_of_interrupt_ && terminal_ >= 0 && ::tcgetpgrp(terminal_) == watchdog_;
}

bool SupervisedProcess::WasCutShort() const {
  char told = 0;
  return ::recv(socket_, &told, 1, MSG_PEEK) == 1 || TimeSinceBoot() >= deadline_;
}

}  // namespace kvorum::client::cli
