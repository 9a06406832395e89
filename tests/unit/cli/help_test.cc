#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "client/cli/cli.h"
#include "client/cli/manual.h"
#include "client/flags/command_tree.h"
#include "server/cmd/command_line.h"
#include "server/cmd/manual.h"

namespace kvorum::client::cli {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;

using Args = std::vector<std::string>;
using AppUser = std::function<void(CLI::App&)>;

void WithProgram(const std::string& program, const AppUser& use) {
  if (program == "kvorumd") {
    WithCommands([&](CLI::App& app, int&) { use(app); });
    return;
  }
  std::ostringstream ignored;
  CommandContext context{ignored, ignored};
  CLI::App app;
  DefineCommands(app, context);
  use(app);
}

void ForEachCommand(CLI::App& command, const AppUser& use) {
  use(command);
  for (CLI::App* sub :
       command.get_subcommands([](CLI::App* s) { return !s->get_name().empty(); })) {
    ForEachCommand(*sub, use);
  }
}

// Returns the lines of `text` that begin with `program`, without redirections.
Args ExamplesIn(std::string_view text, const std::string& program) {
  Args examples;
  const std::string joined = absl::StrReplaceAll(std::string(text), {{"\\\n", ""}});
  for (const auto line : absl::StrSplit(joined, '\n')) {
    if (const std::string whole(line); whole.starts_with(program + " ")) {
      examples.push_back(whole.substr(0, whole.find(" > ")));
    }
  }
  return examples;
}

// Parses an example without running it. `extra` is inserted after the command's other options.
void ExpectParses(const std::string& program, const std::string& example, const Args& extra = {}) {
  Args words = CLI::detail::split_up(example.substr(program.size()));
  words.insert(std::ranges::find(words, "--"), extra.begin(), extra.end());
  WithProgram(program, [&](CLI::App& app) {
    // This callback runs after all checks, and before the callback of any command.
    app.parse_complete_callback([] { throw CLI::Success(); });
    EXPECT_THROW(ParseWords(app, words), CLI::Success) << example;
  });
}

struct Printed {
  ExitCode code;
  std::string out;
  std::string err;
};

Printed Ctl(const Args& args) {
  std::ostringstream out;
  std::ostringstream err;
  const ExitCode code = RunCli(args, out, err);
  return {code, out.str(), err.str()};
}

TEST(HelpTest, EveryPageHasAnExampleAndNoParserNoise) {
  for (const char* program : {"kvorumctl", "kvorumd"}) {
    WithProgram(program, [&](CLI::App& app) {
      ForEachCommand(app, [&](CLI::App& command) {
        const std::string page = command.help();
        EXPECT_THAT(page, HasSubstr("\nExamples:\n  # "))
            << "add an example of `" << PathPrefixOf(command) << "` to manual.cc";
        EXPECT_THAT(page, Not(ContainsRegex("->[0-9]|ENUM|REQUIRED|Excludes:|INT in \\[")));
        for (const auto line : absl::StrSplit(page, '\n')) {
          EXPECT_LE(line.size(), 100U) << line;
        }
      });
    });
  }
}

TEST(HelpTest, EveryExampleParses) {
  const Args of_ctl = ExamplesIn(KvorumctlManual().examples, "kvorumctl");
  const Args of_daemon = ExamplesIn(KvorumdManual().examples, "kvorumd");
  EXPECT_GT(of_ctl.size(), 70U);
  EXPECT_GT(of_daemon.size(), 12U);
  for (const std::string& example : of_ctl) {
    // The help says that every command accepts the common options.
    ExpectParses("kvorumctl", example, {"--reason", "why", "--tls-server-name", "name"});
  }
  for (const std::string& example : of_daemon) {
    ExpectParses("kvorumd", example);
  }
}

TEST(HelpTest, ShowsCommonOptionsOnceAndGroupsCommands) {
  const std::string top = Ctl({"--help"}).out;
  EXPECT_THAT(top, HasSubstr("\n  --tls-directory PATH"));
  EXPECT_THAT(top, HasSubstr("\nSecurity commands:\n  acl "));
  EXPECT_THAT(Ctl({"topic", "create", "--help"}).out, Not(HasSubstr("--tls-directory")));
}

TEST(HelpTest, PrintsTheSamePageHoweverItIsRequested) {
  for (const Args& command : {Args{}, Args{"topic"}}) {
    Args with_flag = command;
    with_flag.emplace_back("--help");
    Args with_verb = command;
    with_verb.insert(with_verb.begin(), "help");
    EXPECT_EQ(Ctl(with_verb).code, ExitCode::kOk);
    EXPECT_EQ(Ctl(with_verb).out, Ctl(with_flag).out);
    EXPECT_EQ(Ctl(command).code, ExitCode::kUsage);
    EXPECT_THAT(Ctl(command).err, HasSubstr(Ctl(with_flag).out));
  }
  EXPECT_EQ(Ctl({"help", "topic", "describe"}).out, Ctl({"topic", "get", "-h"}).out);
  EXPECT_EQ(Ctl({"help", "topics"}).code, ExitCode::kUsage);
  EXPECT_THAT(Ctl({"help", "topics"}).err, HasSubstr("did you mean topic?"));
}

TEST(HelpTest, NamesChoicesInErrors) {
  EXPECT_THAT(Ctl({"acl", "list", "--operation", "raed"}).err,
              ContainsRegex("--operation: raed is not one of [a-z, -]+\n"));
  EXPECT_THAT(Ctl({"status", "-o", "xml"}).err, HasSubstr("xml is not one of json, table, yaml"));
}

TEST(HelpTest, NeverSuggestsACommandWithAnotherEffect) {
  EXPECT_THAT(Ctl({"snapshot", "save", "f"}).err, HasSubstr("did you mean backup save?"));
  EXPECT_THAT(Ctl({"cluster", "info"}).err, HasSubstr("did you mean cluster describe?"));
  EXPECT_THAT(Ctl({"get", "k"}).err, HasSubstr("did you mean entry get?"));
  EXPECT_THAT(Ctl({"entry", "get", "--prefix", "k"}).err, HasSubstr("entry list --prefix?"));
  EXPECT_THAT(Ctl({"entry", "put", "k", "v", "--lease=5"}).err, HasSubstr("entry put --ttl"));
  EXPECT_THAT(Ctl({"quota", "get"}).err, HasSubstr("did you mean quota list?"));
  EXPECT_THAT(Ctl({"topic", "craete"}).err, HasSubstr("did you mean topic create?"));
  for (const Args& args : std::vector<Args>{{"broker", "register"},
                                            {"topic", "set"},
                                            {"cluster", "list"},
                                            {"cluster", "reset"},
                                            {"snapshot", "take"},
                                            {"acl", "lock"},
                                            {"partition", "unassign"},
                                            {"topic", "delete", "t", "--force"}}) {
    EXPECT_THAT(Ctl(args).err, Not(HasSubstr("did you mean")));
  }
}

TEST(HelpTest, EveryEquivalentIsACommand) {
  for (const auto& [other, ours] : KvorumctlManual().equivalents) {
    Args words = absl::StrSplit("help " + ours.substr(0, ours.find(" --")), ' ');
    EXPECT_EQ(Ctl(words).code, ExitCode::kOk) << ours;
    words = absl::StrSplit(other, ' ');
    EXPECT_THAT(Ctl(words).err, HasSubstr("did you mean " + ours + "?"));
  }
}

}  // namespace
}  // namespace kvorum::client::cli
