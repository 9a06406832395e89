#include "client/cli/import/command_output.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>

#include "client/cli/input.h"

namespace kvorum::client::cli {

CommandOutput::CommandOutput(const std::string& command, std::ostream& err) : err_(err) {
  // exec replaces the shell, so that signals reach the command. env handles NAME=VALUE prefixes.
  const std::string script = "exec env " + command;
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
    return;
  }
  pid_ = ::fork();
  if (pid_ == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::signal(SIGPIPE, SIG_DFL);
    ::dup2(ends[1], STDOUT_FILENO);
    ::execl("/bin/sh", "sh", "-c", script.c_str(), nullptr);
    ::_exit(1);
  }
  ::close(ends[1]);
  fd_ = ends[0];
}

CommandOutput::~CommandOutput() {
  if (pid_ > 0) {
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
  }
  if (fd_ >= 0) {
    ::close(fd_);
  }
}

bool CommandOutput::AwaitLine(const StopSignals& stop, std::chrono::milliseconds timeout) {
  constexpr int kLookEveryMs = 50;  // the signal may have gone to another thread
  constexpr std::string_view kPrompt = "Password: ";
  size_t searched = 0;
  while (fd_ >= 0 && !stop.raised() && searched <= kMaxInputBytes && timeout.count() > 0) {
    if (unread_.starts_with(kPrompt)) {
      err_ << kPrompt << std::flush;
      unread_.erase(0, kPrompt.size());
      searched = 0;
    }
    if (unread_.find('\n', searched) != std::string::npos) {
      return true;
    }
    searched = unread_.size();
    if (pollfd readable{.fd = fd_, .events = POLLIN}; ::poll(&readable, 1, kLookEveryMs) > 0) {
      std::array<char, 65536> piece;
      const ssize_t size = ::read(fd_, piece.data(), piece.size());
      if (size <= 0) {
        break;
      }
      unread_.append(piece.data(), static_cast<size_t>(size));
    } else {
      timeout -= std::chrono::milliseconds(kLookEveryMs);
    }
  }
  return false;
}

std::optional<std::string> CommandOutput::NextLine(const StopSignals& stop) {
  if (!AwaitLine(stop, std::chrono::milliseconds::max())) {
    return std::nullopt;
  }
  const size_t end = unread_.find('\n');
  std::string line = unread_.substr(0, end);
  unread_.erase(0, end + 1);
  return line;
}

}  // namespace kvorum::client::cli
