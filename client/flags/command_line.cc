#include "client/flags/command_line.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <csignal>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "client/common/text/edit_distance.h"
#include "client/flags/number_options.h"
#include "client/shown_text.h"

namespace kvorum::client::cli {
namespace {

using Words = std::vector<std::string>;

constexpr std::string_view kTerminator = "++";  // ends a subcommand in CLI11
constexpr char kMark = '\0';                    // escapes it; cannot occur in argv

// Maps command names from other tools to the names used here, for suggestions.
const std::multimap<std::string_view, std::string_view> kOtherNames = {
    {"ls", "list"},           {"show", "get"},    {"show", "describe"}, {"describe", "get"},
    {"get", "describe"},      {"rm", "delete"},   {"rm", "unregister"}, {"remove", "delete"},
    {"remove", "unregister"}, {"drop", "delete"}, {"add", "create"},    {"new", "create"},
    {"set", "put"},           {"alter", "set"},   {"delete", "unset"},  {"delete", "unregister"}};

std::vector<const CLI::App*> CommandsOf(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App*) { return true; });
}

// Returns the option `name` of `app` or any subcommand, or null if there is none.
CLI::Option* FindOption(CLI::App& app, const std::string& name) {
  if (CLI::Option* option = app.get_option_no_throw(name)) {
    return option;
  }
  for (CLI::App* command : app.get_subcommands([](CLI::App*) { return true; })) {
    if (CLI::Option* option = FindOption(*command, name)) {
      return option;
    }
  }
  return nullptr;
}

// Returns true if `word` is another valid value for a repeatable option that has a validator.
bool IsNextValue(CLI::Option& option, std::string word) {
  if (option.get_expected_max() <= 1 || option.get_allow_extra_args() || word.starts_with('-')) {
    return false;
  }
  bool is_checked = false;  // without a validator, a positional name would match too
  try {
    for (int i = 0;; ++i) {
      const CLI::Validator& validator = *option.get_validator(i);
      is_checked = is_checked || validator.get_name() != kAsWritten;
      if (!validator(word).empty()) {
        return false;
      }
    }
  } catch (const CLI::OptionNotFound&) {
    return is_checked;  // there are no more validators
  }
}

// Rewrites `args` so that CLI11 parses them as intended. See ParseWords.
Words Reword(CLI::App& app, const Words& args) {
  Words words;
  for (size_t i = 0; i < args.size(); ++i) {
    const std::string& arg = args[i];
    if (arg == "--") {
      words.insert(words.end(), args.begin() + static_cast<ptrdiff_t>(i), args.end());
      break;
    }
    const size_t equals = arg.starts_with("--") ? arg.find('=') : std::string::npos;
    const std::string name = arg.substr(0, equals);
    CLI::Option* option = arg.starts_with('-') ? FindOption(app, name) : nullptr;
    if (option == nullptr || option->get_items_expected_min() == 0) {
      words.push_back(arg == kTerminator ? arg + kMark : arg);
      continue;
    }
    words.push_back(name);
    if (equals != std::string::npos) {
      words.push_back(arg.substr(equals + 1));
    } else if (i + 1 < args.size()) {
      words.push_back(args[++i]);
    }
    while (i + 1 < args.size() && IsNextValue(*option, args[i + 1])) {
      words.insert(words.end(), {name, args[++i]});
    }
  }
  return words;
}

// Makes every positional option strip kMark from its values.
void ExpectMarks(CLI::App& app) {
  for (CLI::Option* option : app.get_options([](CLI::Option* o) { return o->get_positional(); })) {
    option->transform(CLI::Validator(
        [](std::string& word) {
          if (!word.empty() && word.back() == kMark) {
            word.pop_back();
          }
          return std::string();
        },
        ""));
  }
  for (CLI::App* command : app.get_subcommands([](CLI::App*) { return true; })) {
    ExpectMarks(*command);
  }
}

// Returns the known word that is closest to `word`, or an empty string if none is close.
std::string Nearest(const std::string& word, const Words& known) {
  const auto [first, last] = kOtherNames.equal_range(word);
  for (auto other = first; other != last; ++other) {
    if (std::find(known.begin(), known.end(), other->second) != known.end()) {
      return std::string(other->second);
    }
  }
  std::string nearest;
  size_t best = std::max<size_t>(2, word.size() / 3) + 1;
  for (const std::string& name : known) {
    const bool is_beginning = word.size() > 1 && name.starts_with(word);
    const size_t distance = is_beginning ? 1 : EditDistance(word, name);
    if (distance < best) {
      best = distance;
      nearest = name;
    }
  }
  return nearest;
}

// Returns the innermost parsed command, such as `topic create` for `kvorumctl topic create --nmae
// x`.
const CLI::App& Deepest(const CLI::App& app) {
  const std::vector<CLI::App*> parsed = app.get_subcommands();
  const auto named = std::find_if(parsed.begin(), parsed.end(), [](const CLI::App* command) {
    return !command->get_name().empty();
  });
  return named == parsed.end() ? app : Deepest(**named);
}

std::string PathOf(const CLI::App& command) {
  const CLI::App* parent = command.get_parent();
  return parent == nullptr || parent->get_parent() == nullptr
             ? command.get_name()
             : PathOf(*parent) + " " + command.get_name();
}

void AddFlags(const CLI::App& command, Words& flags) {
  for (const CLI::Option* option : command.get_options()) {
    for (const std::string& name : option->get_lnames()) {
      flags.push_back("--" + name);
    }
  }
  for (const CLI::App* group : CommandsOf(command)) {
    if (group->get_name().empty()) {
      AddFlags(*group, flags);
    }
  }
}

std::string ExplainFlag(const CLI::App& root, const CLI::App& command, const std::string& word) {
  Words flags;
  for (const CLI::App* app = &command; app != nullptr; app = app->get_parent()) {
    AddFlags(*app, flags);
  }
  const std::string name = word.substr(0, word.find('='));
  const std::vector<const CLI::App*> commands = CommandsOf(root);
  const auto meant = std::find_if(commands.begin(), commands.end(), [&](const CLI::App* other) {
    return name == "--" + other->get_name();
  });
  const bool is_beginning = std::any_of(
      flags.begin(), flags.end(), [&](const std::string& flag) { return flag.starts_with(name); });
  const std::string nearest =
      meant != commands.end() && !is_beginning ? (*meant)->get_name() : Nearest(name, flags);
  return Format("unknown flag: {}{}", name,
                nearest.empty() ? "; put a name or value that begins with '-' after \"--\""
                                : "; did you mean " + nearest + "?");
}

std::string ExplainCommand(const CLI::App& above, const std::string& word) {
  Words names;
  for (const CLI::App* command : CommandsOf(above)) {
    if (!command->get_name().empty()) {
      names.push_back(command->get_name());
    }
  }
  const std::string path = above.get_parent() == nullptr ? "" : PathOf(above) + " ";
  const std::string nearest = Nearest(word, names);
  return nearest.empty()
             ? Format("unknown command: {}{}; there are {}", path, word,
                      fmt::format("{}", fmt::join(names, ", ")))
             : Format("unknown command: {}{}; did you mean {}{}?", path, word, path, nearest);
}

// Explains an unrecognized argument, which may be the real cause of a missing-argument error.
// Returns nullopt if there is none, or if a value is invalid too.
std::optional<std::string> ExplainStray(const CLI::App& app, const CLI::Error& error) {
  const Words strays = app.remaining(/*recurse=*/true);
  const auto stray =
      std::find_if(strays.begin(), strays.end(), [](const std::string& s) { return s != "--"; });
  if (stray == strays.end() || error.get_name() == "ValidationError" ||
      error.get_name() == "ConversionError") {
    return std::nullopt;
  }
  const CLI::App& command = Deepest(app);
  if (stray->size() > 1 && stray->front() == '-') {
    return ExplainFlag(app, command, *stray);
  }
  const std::vector<const CLI::App*> below = CommandsOf(command);
  const bool is_open = std::any_of(below.begin(), below.end(),
                                   [](const CLI::App* sub) { return !sub->get_name().empty(); });
  return is_open ? std::optional(ExplainCommand(command, *stray)) : std::nullopt;
}

}  // namespace

void ParseWords(CLI::App& app, const std::vector<std::string>& args) {
  Words words = Reword(app, args);
  ExpectMarks(app);
  std::reverse(words.begin(), words.end());  // CLI11 expects reverse order
  app.parse(std::move(words));
}

std::string ExplainError(const CLI::App* app, const CLI::Error& error) {
  return PlainText(ExplainStray(*app, error).value_or(error.what())) +
         "\nRun with --help for more information.\n";
}

CLI::Validator AtLeast(int64_t min, int64_t max) {
  return CLI::Validator(
      [min, max](std::string& text) {
        int64_t number = 0;
        const char* const end = text.data() + text.size();
        const auto [next, error] = std::from_chars(text.data(), end, number);
        return error == std::errc() && next == end && number >= min && number <= max
                   ? std::string()
                   : Format("{} is not a whole number from {} to {}", text, min, max);
      },
      "");
}

void PrepareOutput() {
  std::signal(SIGPIPE, SIG_IGN);
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(fd, F_GETFD) < 0) {
      // open returns the lowest free descriptor, which is `fd`. Writing to stdout then fails.
      ::open("/dev/null", fd == STDOUT_FILENO ? O_RDONLY : O_RDWR);
    }
  }
}

}  // namespace kvorum::client::cli
