#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/output.h"
#include "client/cli/run_cli.h"
#include "client/controller_client.h"
#include "client/flags/command_line.h"

namespace kvorum::client::cli {

// What every command works with. Owned by RunCli; one thread.
struct CommandContext {
  std::ostream& out;
  std::ostream& err;
  const BackupInspector* backups = nullptr;
  std::string endpoints_text = "localhost:7400";
  std::string timeout_text = "10s";
  std::string context_name;  // of the named context in use; empty: none
  OutputFormat format = OutputFormat::kTable;
  TlsOptions tls;           // without any, plaintext is spoken
  std::string command_config;  // the path of Kafka's client properties; empty: none
  bool is_offline = false;  // the command calls nobody: how to do that may be wrong

  // Set once the command line is understood.
  std::chrono::milliseconds timeout{0};
  std::shared_ptr<Endpoints> endpoints;
  std::unique_ptr<ControllerClient> client;
  // What the chosen subcommand does.
  std::function<ExitCode()> action;

  bool waits_for_brokers = false;     // --wait applied
  bool waits_until_finished = false;  // --wait finished
  bool shows_timeline = false;        // --timeline
  bool has_timeout_flag = false;      // --timeout is on the command line
  bool dry_run = false;               // see AddDryRunFlag
  // The variables that make a child process use the connection flags of the command line.
  std::map<std::string, std::string> child_variables;
  std::string reason;  // --reason, of a write

  // What every mutation is sent with.
  v1::WriteOptions MakeWriteOptions() const;
  // How far the brokers are, for people; the exit code of a mutation that was carried out.
  ExitCode ReportPropagation(const v1::ResponseHeader& header) const;

  // YAML is made of the JSON that commands print.
  bool json() const { return format != OutputFormat::kTable; }
  // Prints the error and returns the exit code for it.
  ExitCode Fail(const CallError& error) const;
  // Prints an error that no controller gave, and returns `code`.
  ExitCode Refuse(const std::string& why, ExitCode code = ExitCode::kUsage) const;
  // For --if-exists and --if-not-exists: prints why there was nothing to do, and returns kOk.
  ExitCode LeaveUnchanged(const std::string& why) const;
  // Prints `message` as JSON and returns kOk.
  ExitCode PrintJson(const google::protobuf::Message& message) const;
  // Says so if a list goes on behind what was asked for.
  void SayIfCut(const v1::PageResponse& page) const;
  // Says `what` may surprise whoever runs the command, and asks on a terminal, unless `is_sure`.
  // False: it is not wanted. Without a terminal it returns true, unless `script_needs_yes`.
  bool Confirm(const std::string& what, bool is_sure, bool script_needs_yes = false) const;
};

// What says how a cluster is reached, by the name of its flag: pointers into a CommandContext.
template <typename Context>
auto ConnectionValues(Context& context) {
  auto& tls = context.tls;
  return std::map<std::string, decltype(&tls.directory)>{{"endpoints", &context.endpoints_text},
{"command-config", &context.command_config},
                                                         {"tls-directory", &tls.directory},
                                                         {"tls-ca", &tls.authorities_file},
                                                         {"tls-cert", &tls.certificate_file},
                                                         {"tls-key", &tls.key_file},
                                                         {"tls-server-name", &tls.server_name}};
}

// Adds --dry-run, which sets `context.dry_run` and makes MakeWriteOptions validate only.
CLI::Option* AddDryRunFlag(CLI::App& command, CommandContext& context);

// Verbs of `quorum` that change it.
void AddQuorumChangeCommands(CLI::App& quorum, CommandContext& context);
// The first `limit` of them.
Result<v1::ListBrokersResponse> ListBrokers(const CommandContext& context, int limit);
Result<v1::ListEntriesResponse> ListEntries(const CommandContext& context,
                                            v1::ListEntriesRequest request, int limit);
Result<v1::DescribePartitionsResponse> ListPartitions(const CommandContext& context,
                                                      v1::DescribePartitionsRequest request,
                                                      int limit);
// Returns the committed offsets that the broker has not acknowledged, or -1 if that is unknown.
int64_t LagOf(const v1::BrokerInfo& broker, const v1::ResponseHeader& header);
// "active", "fenced", "drained" and so on.
std::string_view BrokerStateText(const v1::BrokerInfo& broker);

// Adds all commands and options of kvorumctl to `app`. Parsing then fills `context`.
void DefineCommands(CLI::App& app, CommandContext& context);

// "500ms", "10s", "1h30m"; zero: malformed, or not within 1 ms to 24 h.
std::chrono::milliseconds ParseDuration(const std::string& text);

// One attempt of CollectPages.
template <typename Response, typename Call, typename Merge>
Result<Response> CollectPagesOnce(int limit, const Call& call, const Merge& merge) {
  constexpr int kPageSize = 1000;
  Response all;
  v1::PageRequest next;
  int count = 0;
  do {
    next.set_page_size(std::min(kPageSize, limit - count));
    const Result<Response> page = call(next);
    if (!page.ok()) {
      return page;
    }
    next.set_page_token(page->page().next_page_token());
    *all.mutable_header() = page->header();
    count = merge(all, page.value());
  } while (!next.page_token().empty() && count < limit);
  all.mutable_page()->set_next_page_token(next.page_token());
  return all;
}

// Asks for page after page until there are no more or `limit` items are there; then the response
// carries the token of the next page. `call` gets a page request; `merge` adds a page's items to
// the response it is given and returns how many that has. All pages are of one state of the
// metadata: where a node no longer has it, as after a change of the leader, the list is begun anew,
// a few times.
template <typename Response, typename Call, typename Merge>
Result<Response> CollectPages(int limit, const Call& call, const Merge& merge) {
  constexpr int kAttempts = 3;
  Result<Response> all = CollectPagesOnce<Response>(limit, call, merge);
  for (int attempt = 1;
       attempt < kAttempts && !all.ok() && all.error().reason == v1::PAGE_TOKEN_EXPIRED;
       ++attempt) {
    all = CollectPagesOnce<Response>(limit, call, merge);
  }
  return all;
}

// Prints a list's answer as JSON, or as the rows that `fill` adds to `table`.
template <typename Response, typename Fill>
ExitCode PrintList(const CommandContext& context, const Result<Response>& answer, Table table,
                   const Fill& fill) {
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    context.PrintJson(*answer);
  } else {
    fill(table);
    table.Print(context.out);
  }
  context.SayIfCut(answer->page());
  return ExitCode::kOk;
}

// Prints a batch's answer and finds the first failed item, whose code becomes the command's. An
// item with the code `tolerated` has not failed.
template <typename Response, typename Describe>
ExitCode Finish(const CommandContext& context, const Result<Response>& answer,
                const Describe& describe, grpc::StatusCode tolerated = grpc::StatusCode::OK) {
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    context.PrintJson(*answer);
  }
  ExitCode exit_code = ExitCode::kOk;
  int failures = 0;
  for (const auto& result : answer->results()) {
    if (result.status().code() != 0 && result.status().code() != tolerated) {
      ++failures;
      const ExitCode code = context.Fail(ItemError(result.status()));
      exit_code = exit_code == ExitCode::kOk ? code : exit_code;
    } else if (!context.json()) {
      context.out << PlainText(describe(result)) << "\n";
    }
  }
  if (failures > 0 && failures == answer->results_size()) {
    return exit_code;  // nothing was committed
  }
  const ExitCode propagated = context.ReportPropagation(answer->header());
  return exit_code == ExitCode::kOk ? propagated : exit_code;
}

// Prints the answer to a write without items: the error, its JSON, or the line `done`.
template <typename Response>
ExitCode FinishWrite(const CommandContext& context, const Result<Response>& answer,
                     const std::string& done) {
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    context.PrintJson(*answer);
  } else {
    context.out << done << "\n";
  }
  return context.ReportPropagation(answer->header());
}

// "a=b=c" → a and b=c.
std::pair<std::string, std::string> SplitPair(const std::string& text);
// For CLI11, which reports what it returns: a key, '=' and anything.
std::string ValidatePair(const std::string& text);

// Adds `name` to a noun: what it does is `run`, with the arguments its options fill.
template <typename Args>
CLI::App* AddVerb(CLI::App& noun, CommandContext& context, const std::string& name,
                  const std::string& help, ExitCode (*run)(const CommandContext&, const Args&),
                  const std::shared_ptr<Args>& args) {
  CLI::App* command = noun.add_subcommand(name, help);
  command->callback([&context, args, run] {
    context.action = [&context, args, run] { return run(context, *args); };
  });
  return command;
}

// Items a list command shows unless told otherwise.
inline constexpr int kDefaultListLimit = 10'000;
inline constexpr int kMaxListLimit = 1'000'000;

inline constexpr int kMaxEntryValueSize = 1'000'000;

}  // namespace kvorum::client::cli
