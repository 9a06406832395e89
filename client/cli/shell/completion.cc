#include "client/cli/shell/completion.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <nlohmann/json.hpp>
#include <sstream>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "client/cli/cli.h"
#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {
namespace {

using Completions = std::map<std::string, std::string>;  // help by word

struct ShellWords {
  std::vector<std::string> words{""};  // the last one is being typed
  char open_quote = '\0';
};

// Splits `line` at spaces and removes quotes and backslashes. Only "~/" is expanded.
ShellWords SplitShellWords(const std::string& line) {
  ShellWords split;
  const char* home = std::getenv("HOME");
  char& quote = split.open_quote;
  bool is_in_word = false;
  for (size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    const bool is_space = quote == '\0' && absl::ascii_isspace(c);
    if (is_space) {
      split.words.resize(split.words.size() + (is_in_word ? 1 : 0));
    } else if (c == '\\' && quote != '\'') {
      split.words.back() += line.substr(++i, 1);
    } else if (quote == '\0' ? c == '\'' || c == '"' : c == quote) {
      quote = quote == '\0' ? c : '\0';
    } else if (!is_in_word && c == '~' && line[i + 1] == '/' && home != nullptr) {
      split.words.back() = home;
    } else {
      split.words.back() += c;
    }
    is_in_word = !is_space;
  }
  return split;
}

std::vector<const CLI::App*> AllBelow(const CLI::App& command) {
  return command.get_subcommands([](const CLI::App*) { return true; });
}

// Returns the options of `command`, followed by those of its groups and parent commands.
std::vector<const CLI::Option*> OptionsInReach(const CLI::App* command) {
  std::vector<const CLI::Option*> options;
  const auto add = [&options](const CLI::App& owner) {
    const std::vector<const CLI::Option*> own = owner.get_options();
    options.insert(options.end(), own.begin(), own.end());
  };
  for (; command != nullptr; command = command->get_parent()) {
    add(*command);
    for (const CLI::App* below : AllBelow(*command)) {
      if (below->get_name().empty()) {
        add(*below);
      }
    }
  }
  return options;
}

// The parsed words before the cursor. The commands must outlive it. Use from one thread.
struct TypedLine {
  const CLI::App* command = nullptr;
  std::string noun;
  const CLI::Option* open_flag = nullptr;    // the next word is its value
  std::map<std::string, std::string> flags;  // values by name, without dashes
  std::vector<std::string> positionals;
  bool takes_flags = true;

  bool IsFlag(const std::string& word) const {
    return takes_flags && word.starts_with('-') &&
           (open_flag == nullptr || open_flag->get_items_expected_min() == 0);
  }

  void Take(const std::string& word) {
    if (IsFlag(word)) {
      TakeFlag(word);
      return;
    }
    if (open_flag != nullptr) {
      flags[std::exchange(open_flag, nullptr)->get_single_name()] = word;
      return;
    }
    if (command->get_parent() == nullptr && word == "help") {
      return;  // its arguments are commands
    }
    for (const CLI::App* below : AllBelow(*command)) {
      if (!word.empty() && below->check_name(word)) {
        command = below;
        noun = noun.empty() ? word : noun;
        return;
      }
    }
    positionals.push_back(word);
  }

  void TakeFlag(const std::string& word) {
    const auto [name, value] = SplitPair(word);
    takes_flags = word != "--";
    open_flag = nullptr;
    for (const CLI::Option* option : OptionsInReach(command)) {
      if (option->check_name(name) && option->get_items_expected_max() > 0) {
        flags[option->get_single_name()] = value;
        open_flag = name == word ? option : nullptr;
        return;
      }
    }
  }

  // Returns the option that would receive the next non-flag word, or null if there is none.
  const CLI::Option* NextOption() const {
    if (open_flag != nullptr) {
      return open_flag;
    }
    size_t room = 0;
    for (const CLI::Option* option : command->get_options()) {
      room += option->get_positional() ? option->get_items_expected_max() : 0;
      if (room > positionals.size()) {
        return option;
      }
    }
    return nullptr;
  }
};

bool TakesPath(const CLI::Option& option) {
  const std::string name = absl::AsciiStrToLower(option.get_single_name());
  return name.ends_with("file") || name == "dir" || name == "from-backup" ||
         option.get_type_name().starts_with("PATH");
}

// Adds the choices that the help shows in braces, as in "{snapshot,now}".
void AddChoices(const CLI::Option& option, Completions& found) {
  const std::string type = option.get_type_name();
  if (const size_t open = type.find('{'); open != std::string::npos) {
    for (const std::string& choice : SplitList(type.substr(open + 1, type.find('}') - open - 1))) {
      found.emplace(choice, "");
    }
  }
}

// The command that lists one kind of entity, and the location of the names in its JSON output.
struct NameSource {
  std::vector<std::string> command;
  std::string list;
  std::string field;  // empty if the list is an object keyed by name
};

std::optional<NameSource> FindNameSource(TypedLine typed, const CLI::Option& option,
                                         const std::string& prefix) {
  const std::string limit = "--limit=1000";
  const std::map<std::string, NameSource> sources = {
      {"topic", {{"topic", "list", limit, "--prefix", prefix}, "topics", "name"}},
      {"entry",
       {{"entry", "list", limit, "--keys-only", "--prefix", prefix, "--namespace",
         typed.flags["namespace"]},
        "entries",
        "key"}},
      {"namespace", {{"entry", "namespaces"}, "namespaces", "name"}},
      {"broker", {{"broker", "list"}, "brokers", "broker_id"}},
      {"context", {{"context", "list"}, "contexts", ""}},
  };
  // `--topic X`, `topic get X` and `history topic X` name the kind in three places.
  auto source = sources.find(option.get_single_name());
  if (source == sources.end() && option.get_positional() && option.get_single_name() != "VALUE" &&
      typed.command->get_name() != "create") {
    const bool is_history = typed.noun == "history" && !typed.positionals.empty();
    source = sources.find(is_history ? typed.positionals.front() : typed.noun);
  }
  if (typed.noun == "entry" && !option.get_positional() && option.get_type_name() == "KEY" &&
      typed.command->get_name() != "import") {
    source = sources.find("entry");
  }
  return source == sources.end() ? std::nullopt : std::optional(source->second);
}

// Adds names from the cluster that the typed command would connect to. Errors are ignored.
void AddNamesOf(NameSource source, const TypedLine& typed, Completions& found) {
  for (const auto& [flag, value] : typed.flags) {
    if (flag == "endpoints" || flag == "context" || flag.starts_with("tls-")) {
      source.command.insert(source.command.end(), {"--" + flag, value});
    }
  }
  source.command.insert(source.command.end(), {"--output=json", "--timeout=1s"});
  std::stringstream out;
  std::ostringstream ignored;
  if (RunCli(source.command, out, ignored) != ExitCode::kOk) {
    return;
  }
  auto answer = nlohmann::json::parse(out.str());
  for (const auto& item : answer[source.list].items()) {
    const auto name =
        source.field.empty() ? nlohmann::json(item.key()) : item.value()[source.field];
    found.emplace(name.is_string() ? name.get<std::string>() : name.dump(), "");
  }
}

// Returns the completions of `word`, which is a value of `option`, or a command or flag if `option`
// is null.
Completions FindCompletions(const TypedLine& typed, const CLI::Option* option,
                            const std::string& word) {
  Completions found;
  if (option != nullptr) {
    AddChoices(*option, found);
    if (const std::optional<NameSource> source = FindNameSource(typed, *option, word)) {
      AddNamesOf(*source, typed, found);
    }
    return found;
  }
  for (const CLI::App* below : AllBelow(*typed.command)) {
    found.emplace(below->get_name(), below->get_description());
  }
  found.erase("");
  if (typed.takes_flags && (found.empty() || word.starts_with('-'))) {
    for (const CLI::Option* flag : OptionsInReach(typed.command)) {
      for (const std::string& name : flag->get_lnames()) {
        found.emplace("--" + name, flag->get_description());
      }
    }
  }
  return found;
}

ExitCode PrintScript(const CommandContext& context, const std::string& shell) {
  const std::map<std::string, const char*> scripts = {
#include "client/cli/shell/scripts.inc"
  };
  context.out << scripts.at(shell);
  return ExitCode::kOk;
}

}  // namespace

void PrintCompletions(const CLI::App& app, const std::string& line,
                      const std::optional<std::string>& tail, std::ostream& out) {
  const ShellWords split = SplitShellWords(line);
  TypedLine typed{.command = &app};
  for (size_t i = 1; i + 1 < split.words.size(); ++i) {
    typed.Take(split.words[i]);
  }
  const std::string& last = split.words.back();
  const std::string flag = last.substr(0, typed.IsFlag(last) ? last.find('=') + 1 : 0);
  const std::string word = last.substr(flag.size());
  if (!flag.empty()) {
    typed.Take(SplitPair(flag).first);
  }
  const CLI::Option* option = typed.IsFlag(word) ? nullptr : typed.NextOption();
  if (option != nullptr && TakesPath(*option)) {
    out << "files\n";
    return;
  }
  const bool is_quoted = split.open_quote != '\0';
  size_t kept = 0;
  if (tail.has_value()) {
    const std::string replaced = is_quoted ? *tail : SplitShellWords(*tail).words.back();
    kept = last.size() - std::min(last.size(), replaced.size());
  }
  out << (is_quoted ? "quoted words\n" : "words\n");
  for (const auto& [name, help] : FindCompletions(typed, option, word)) {
    // Names are untrusted, and bash inserts them unescaped inside quotes.
    const bool is_safe = PlainText(name) == name &&
                         !(is_quoted && name.find_first_of("'\"\\$`!") != std::string::npos);
    if (!name.empty() && name.starts_with(word) && is_safe) {
      out << Format("{}\t{}\n", (flag + name).substr(kept), help);
    }
  }
}

void AddCompletionCommand(CLI::App& app, CommandContext& context) {
  const auto shell = std::make_shared<std::string>();
  CLI::App* command =
      AddVerb(app, context, "completion",
              "Print a shell completion script. It completes commands, flags and names",
              PrintScript, shell);
  command->add_option("SHELL", *shell, "Select the shell")
      ->required()
      ->transform(CLI::IsMember({"bash", "zsh", "fish"}, CLI::ignore_case));
  command->preparse_callback([&context](size_t) { context.is_offline = true; });
}

}  // namespace kvorum::client::cli
