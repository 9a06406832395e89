#include "server/kafka/properties/java_providers.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_split.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"

namespace kvorum::kafka {
namespace {

// A JVM that gets a tenth of a core can need more than a minute.
constexpr auto kJavaTimeLimit = std::chrono::minutes(5);

absl::Status JavaStartFailure(int error) {
  return {error == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kInvalidArgument,
          fmt::format("cannot start {}: {}", kJavaProvidersProgram,
                      std::generic_category().message(error))};
}

absl::StatusOr<pid_t> StartJava(int input, int output) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  // A controller's threads block signals, and the child would inherit that.
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  std::string name = kJavaProvidersProgram;
  const std::array<char*, 2> arguments = {name.data(), nullptr};
  pid_t child = 0;
  const int error =
      posix_spawnp(&child, name.c_str(), &actions, &attributes, arguments.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  return error == 0 ? absl::StatusOr<pid_t>(child) : JavaStartFailure(error);
}

absl::StatusOr<std::string> ReadJavaAnswer(int pipe, size_t max_bytes) {
  const auto deadline = std::chrono::steady_clock::now() + kJavaTimeLimit;
  std::string answer;
  std::array<char, 4096> buffer{};
  while (answer.size() <= max_bytes) {
    const auto left = (deadline - std::chrono::steady_clock::now()) / std::chrono::milliseconds(1);
    if (left <= 0) {
      return InvalidRequest("the Java config providers did not answer within 5 minutes");
    }
    if (pollfd readable{pipe, POLLIN, 0}; ::poll(&readable, 1, static_cast<int>(left)) > 0) {
      const ssize_t count = ::read(pipe, buffer.data(), buffer.size());
      if (count <= 0) {
        return answer;
      }
      answer.append(buffer.data(), static_cast<size_t>(count));
    }
  }
  return InvalidRequest(
      fmt::format("the Java config providers' values exceed {} MiB", max_bytes >> 20));
}

// Returns the program's output. Its input is a file in memory, so that writing it cannot block.
absl::StatusOr<std::string> RunJava(const std::string& request, size_t max_bytes) {
  const int input = ::memfd_create("providers", MFD_CLOEXEC);
  const absl::Cleanup close_input = [input] { ::close(input); };
  std::array<int, 2> pipe{};
  if (input < 0 || ::pwrite(input, request.data(), request.size(), 0) != std::ssize(request) ||
      ::pipe2(pipe.data(), O_CLOEXEC) != 0) {
    return JavaStartFailure(errno);
  }
  const absl::Cleanup close_output = [&pipe] { ::close(pipe[0]); };
  const absl::StatusOr<pid_t> child = StartJava(input, pipe[1]);
  ::close(pipe[1]);
  KVORUM_RETURN_IF_ERROR(child.status());
  absl::StatusOr<std::string> answer = ReadJavaAnswer(pipe[0], max_bytes);
  ::kill(*child, SIGKILL);
  ::waitpid(*child, nullptr, 0);
  return answer;
}

}  // namespace

// The request is a list of keys and values, in which each variable has its index as the key. The
// answer lists the values in that order. Each text ends with a NUL character.
absl::StatusOr<std::vector<std::string>> ResolveInJava(const Properties& providers,
                                                       const std::vector<std::string>& variables,
                                                       size_t max_bytes) {
  Properties sent = providers;
  for (size_t i = 0; i < variables.size(); ++i) {
    sent[std::to_string(i)] = variables[i];
  }
  std::string request;
  for (const auto& [key, value] : sent) {
    if ((key + value).find('\0') != std::string::npos) {
      return InvalidRequest("a Java config provider cannot take a NUL character");
    }
    request += fmt::format("{1}{0}{2}{0}", '\0', key, value);
  }
  KVORUM_ASSIGN_OR_RETURN(const std::string answer, RunJava(request, max_bytes));
  std::vector<std::string> values = absl::StrSplit(answer, absl::ByChar('\0'));
  values.pop_back();  // the text after the last NUL
  if (values.size() != variables.size()) {
    return InvalidRequest(
        fmt::format("{} failed, and its message is above", kJavaProvidersProgram));
  }
  return values;
}

}  // namespace kvorum::kafka
