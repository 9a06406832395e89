#include "server/cmd/signal_waiter.h"

#include <poll.h>
#include <pthread.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <initializer_list>
#include <string_view>

#include "server/base/exit_codes.h"

namespace kvorum {
namespace {

sigset_t SetOf(std::initializer_list<int> signals) {
  sigset_t set{};
  sigemptyset(&set);
  for (const int signal : signals) {
    sigaddset(&set, signal);
  }
  return set;
}

// This is as safe as a crash, because everything that was acknowledged is on disk.
void ExitAtAlarm(int /*signal*/) {
  constexpr std::string_view kMessage = "kvorumd: the shutdown took too long; exiting now\n";
  // The exit must not wait for the log's reader.
  if (pollfd log{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0}; ::poll(&log, 1, 0) > 0) {
    [[maybe_unused]] const ssize_t size = ::write(STDERR_FILENO, kMessage.data(), kMessage.size());
  }
  ::_exit(kExitOk);
}

}  // namespace

void SignalWaiter::BlockHangup() {
  const sigset_t hangup = SetOf({SIGHUP});
  pthread_sigmask(SIG_BLOCK, &hangup, nullptr);
}

void SignalWaiter::Raise(int signal) { ::kill(::getpid(), signal); }

SignalWaiter::SignalWaiter(std::chrono::seconds stop_limit)
    : stop_limit_(stop_limit), set_(SetOf({SIGTERM, SIGINT, SIGHUP, SIGUSR1, kWake})) {
  pthread_sigmask(SIG_BLOCK, &set_, nullptr);
  ::signal(SIGPIPE, SIG_IGN);
}

int SignalWaiter::WaitFor(std::chrono::milliseconds limit) const {
  const auto deadline = std::chrono::steady_clock::now() + limit;
  while (true) {
    const auto left = std::max<std::chrono::nanoseconds>(
        deadline - std::chrono::steady_clock::now(), std::chrono::nanoseconds::zero());
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(left);
    const timespec time{.tv_sec = seconds.count(), .tv_nsec = (left - seconds).count()};
    const int signal = sigtimedwait(&set_, nullptr, &time);
    if (signal == SIGTERM || signal == SIGINT) {
      ::signal(SIGALRM, &ExitAtAlarm);
      ::alarm(static_cast<unsigned>(stop_limit_.count()));
    }
    if (signal == SIGHUP) {
      on_hangup_();
    } else if (signal > 0 || errno != EINTR) {
      return std::max(signal, 0);
    }
  }
}

void SignalWaiter::Release() {
  const sigset_t stops = SetOf({SIGTERM, SIGINT});
  pthread_sigmask(SIG_UNBLOCK, &stops, nullptr);
}

}  // namespace kvorum
