#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/commands/quorum_report.h"
#include "client/cli/node_call.h"
#include "client/cli/standard_output.h"
#include "client/common/file/atomic_file.h"
#include "kvorum/v1/diagnosis.grpc.pb.h"

namespace kvorum::client::cli {
namespace {

constexpr std::chrono::milliseconds kDiagnosisTimeout{5000};

// Returns the commands whose output the bundle includes, the most useful first.
const std::vector<std::vector<std::string>>& Questions() {
  static const auto& questions = *new std::vector<std::vector<std::string>>{
      {"status"},
      {"quorum", "describe"},
      {"cluster", "describe"},
      {"feature", "list"},
      {"broker", "list"},
      {"partition", "list", "--offline", "--limit", "1000"},
      {"partition", "reassignments", "--limit", "1000"},
      {"history", "--since", "1h", "--local", "--limit", "1000"},
  };
  return questions;
}

// Returns the flags that give a nested command the same connection settings.
std::vector<std::string> ConnectionFlags(const CommandContext& context) {
  std::vector<std::string> words = {"--output=table", "--timeout=" + context.timeout_text};
  auto flags = ConnectionValues(context);
  flags["context"] = &context.context_name;
  for (const auto& [flag, value] : flags) {
    if (!value->empty()) {
      words.push_back(fmt::format("--{}={}", flag, *value));
    }
  }
  return words;
}

// Returns `text` with terminal control characters neutralized in each line.
std::string PlainLines(const std::string& text) {
  std::string plain;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    plain += PlainText(line) + "\n";
  }
  return plain;
}

std::string Section(const std::string& title, const std::string& text) {
  const char* end = text.empty() || text.ends_with('\n') ? "" : "\n";
  return fmt::format("==== {}\n{}{}\n", title, text, end);
}

// Runs a kvorumctl command and returns its output, including errors.
std::string Answer(const CommandContext& context, const std::vector<std::string>& question) {
  std::vector<std::string> words = ConnectionFlags(context);
  std::string title = "kvorumctl";
  for (const std::string& word : question) {
    words.push_back(word);
    title += " " + word;
  }
  std::ostringstream text;
  const ExitCode code = RunCli(words, text, text, context.backups);
  if (code != ExitCode::kOk) {
    text << fmt::format("(exit code {})\n", static_cast<int>(code));
  }
  return Section(title, text.str());
}

// Returns the endpoints of the controllers that answer, including those with empty data
// directories.
std::set<std::string> FindControllers(const CommandContext& context) {
  std::set<std::string> endpoints;
  const QuorumReport report = AskControllers(context);
  for (const ControllerReply& word : report.controllers()) {
    if (word.answer.has_value() || word.is_empty) {
      endpoints.insert(word.endpoint);
    }
  }
  return endpoints;
}

ExitCode MakeBundle(const CommandContext& context, const std::string& path) {
  std::string text;
  for (const std::vector<std::string>& question : Questions()) {
    text += Answer(context, question);
  }
  int count = 0;
  for (const std::string& endpoint : FindControllers(context)) {
    const auto answer =
        AskNode(context, endpoint, &v1::DiagnosisService::Stub::Diagnose, v1::DiagnoseRequest(),
                std::min(context.timeout, kDiagnosisTimeout));
    if (!answer.ok()) {
      text += Section("controller at " + endpoint, ToText(answer.error()));
      PrintError(context.err, answer.error());
      continue;
    }
    ++count;
    const std::string who = fmt::format("controller {} at {}", answer->node_id(), endpoint);
    text += Section(fmt::format("{}, release {}: settings", who, answer->release()),
                    PlainLines(answer->settings()));
    text += Section(fmt::format("{}: metrics at {}", who, TimeText(answer->time_ms())),
                    PlainLines(answer->metrics()));
    text += Section(who + ": log", PlainLines(answer->log()));
  }
  const bool is_printed = IsStandardOutput(path);
  if (is_printed) {
    context.out << text;
  } else if (const absl::Status status = WriteAtomicFile(path, text, {.allows_stream = true});
             !status.ok()) {
    return context.Fail(LocalError(grpc::StatusCode::INTERNAL, std::string(status.message())));
  }
  (is_printed ? context.err : context.out) << Format(
      "{}: {} controller{}, {} bytes. It contains names of topics, keys and users, but no values "
      "or credentials\n",
      is_printed ? "bundle" : path, count, count == 1 ? "" : "s", text.size());
  return count > 0 ? ExitCode::kOk : ExitCode::kUnavailable;
}

}  // namespace

void AddBundleCommand(CLI::App& app, CommandContext& context) {
  CLI::App* bundle =
      app.add_subcommand("bundle",
                         "Collect diagnostics in one text file. It contains the cluster state, and "
                         "each reachable controller's settings, metrics and recent log lines");
  const auto path = std::make_shared<std::string>();
  bundle->add_option("file", *path, "Write to this file, or - for standard output")->required();
  bundle->callback([&context, path] {
    context.action = [&context, path] { return MakeBundle(context, *path); };
  });
}

}  // namespace kvorum::client::cli
