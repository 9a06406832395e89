#include "client/cli/caught_signals.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

namespace kvorum::client::cli {
namespace {

// These are global because a signal handler can access nothing else. The descriptor is never
// closed, because a handler may still be running.
std::atomic<int> last_caught_signal = 0;
std::atomic<int> signal_bell = -1;

std::atomic<pid_t> interrupt_target = -1;  // the argument of kill(), or -1 for no interrupt

void NoteSignal(int signal) {
  const int saved = errno;
  if (signal != SIGCHLD) {
    last_caught_signal = signal;
  }
  ::eventfd_write(signal_bell, 1);
  errno = saved;
}

}  // namespace

CaughtSignals::CaughtSignals() {
  if (signal_bell < 0) {
    signal_bell = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  }
  struct sigaction note = {};
  note.sa_handler = NoteSignal;
  note.sa_flags = SA_RESTART;
  for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGCHLD}) {
    ::sigaction(signal, nullptr, &before_[signal]);
    if (signal == SIGCHLD || before_[signal].sa_handler != SIG_IGN) {
      ::sigaction(signal, &note, nullptr);
    }
  }
}

CaughtSignals::~CaughtSignals() {
  for (const auto& [signal, action] : before_) {
    ::sigaction(signal, &action, nullptr);
  }
}

int CaughtSignals::Wait(std::chrono::milliseconds timeout) {
  pollfd bell{.fd = signal_bell, .events = POLLIN};
  ::poll(&bell, 1, static_cast<int>(timeout.count()));
  eventfd_t rings = 0;
  ::eventfd_read(bell.fd, &rings);
  return last_caught_signal.exchange(0);
}

void CaughtSignals::Interrupt() { ::eventfd_write(signal_bell, 1); }

void DeferInterrupt(bool to_group) { interrupt_target = to_group ? 0 : ::getpid(); }

void RaiseDeferredInterrupt() {
  if (interrupt_target >= 0) {
    ::kill(interrupt_target, SIGINT);
    ::raise(SIGINT);  // kill() may return before another thread takes the signal
  }
}

}  // namespace kvorum::client::cli
