#include "client/cli/tenant/stop_command.h"

#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <system_error>
#include <vector>

namespace kvorum::client::cli {
namespace {

// Returns how the shell has failed, or an empty string.
std::string RunShellOnStderr(std::vector<std::string> arguments,
                             const std::map<std::string, std::string>& variables = {}) {
  arguments.insert(arguments.begin(), "/bin/sh");
  for (const auto& [name, value] : variables) {
    arguments.insert(arguments.begin(), fmt::format("{}={}", name, value));
  }
  arguments.insert(arguments.begin(), "env");
  std::vector<char*> argv;
  argv.reserve(arguments.size() + 1);
  for (std::string& argument : arguments) {
    argv.push_back(argument.data());
  }
  argv.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
  sigset_t ignored_here{};
  sigaddset(&ignored_here, SIGPIPE);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
  ::posix_spawnattr_setsigdefault(&attributes, &ignored_here);
  pid_t pid = 0;
  int error = ::posix_spawnp(&pid, "env", &actions, &attributes, argv.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  int status = 0;
  while (error == 0 && ::waitpid(pid, &status, 0) < 0) {
    error = errno == EINTR ? 0 : errno;
  }
  if (error != 0) {
    return "could not be run: " + std::generic_category().message(error);
  }
  if (WIFSIGNALED(status)) {
    return fmt::format("was ended by signal {}", WTERMSIG(status));
  }
  return WEXITSTATUS(status) == 0 ? "" : fmt::format("exited with code {}", WEXITSTATUS(status));
}

}  // namespace

std::string FindStopCommandFault(const std::string& command) {
  const size_t start = command.find_first_not_of(" \t\n");
  if (start == std::string::npos) {
    return "--stop-with is empty";
  }
  if (!RunShellOnStderr({"-n", "-c", command}).empty()) {
    return "--stop-with is not a valid shell command";
  }
  const std::string program =
      command.substr(start, command.find_first_of(" \t\n;&|<>", start) - start);
  if (program.empty() || program.find_first_of("=$`'\"\\(){}~*?[#") != std::string::npos) {
    return "";  // only the shell knows what that starts
  }
  const bool exists =
      program.contains('/')
          ? ::access(program.c_str(), X_OK) == 0
          : RunShellOnStderr({"-c", "command -v \"$0\" >/dev/null", program}).empty();
  return exists ? "" : fmt::format("{} in --stop-with is missing or not executable", program);
}

std::string RunStopCommand(const std::string& command,
                           const std::map<std::string, std::string>& variables) {
  return RunShellOnStderr({"-c", command}, variables);
}

}  // namespace kvorum::client::cli
