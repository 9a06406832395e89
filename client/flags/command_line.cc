#include "client/flags/command_line.h"

#include <algorithm>
#include <charconv>
#include <string_view>
#include <utility>

#include "client/flags/number_options.h"
#include "client/shown_text.h"

namespace kvorum::client::cli {
namespace {

using Words = std::vector<std::string>;

constexpr std::string_view kTerminator = "++";  // ends a subcommand in CLI11
constexpr char kMark = '\0';                    // keeps a word literal; cannot occur in argv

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

// Returns the option that `name` means after `command`. Commands can have different options of the
// same name, so the nearest one wins.
CLI::Option* FindNearestOption(CLI::App& command, const std::string& name) {
  for (CLI::App* app = &command; app != nullptr; app = app->get_parent()) {
    if (CLI::Option* option = FindOption(*app, name)) {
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

// Appends kMark if `word` is in `brackets` pairs of square brackets. CLI11 would split "[a,b]" into
// a list, and its newer versions would shorten "[[aa]]" to "[a]".
std::string MarkBrackets(const std::string& word, size_t brackets) {
  const bool is_enclosed =
      word.starts_with(std::string(brackets, '[')) && word.ends_with(std::string(brackets, ']'));
  return is_enclosed ? word + kMark : word;
}

// Rewrites `args` so that CLI11 parses them as intended. See ParseWords.
Words Reword(CLI::App& app, const Words& args) {
  Words words;
  CLI::App* command = &app;
  for (size_t i = 0; i < args.size(); ++i) {
    const std::string& arg = args[i];
    if (arg == "--") {
      for (; i < args.size(); ++i) {
        words.push_back(MarkBrackets(args[i], 1));
      }
      break;
    }
    // Both --name=VALUE and -n=VALUE give a value.
    const bool may_join = arg.starts_with("--") || (arg.starts_with('-') && arg.find('=') == 2);
    const size_t equals = may_join ? arg.find('=') : std::string::npos;
    const std::string name = arg.substr(0, equals);
    CLI::Option* option = arg.starts_with('-') ? FindNearestOption(*command, name) : nullptr;
    for (CLI::App* named : command->get_subcommands(
             [&arg](CLI::App* sub) { return !arg.empty() && sub->check_name(arg); })) {
      command = named;
    }
    if (option == nullptr || option->get_items_expected_min() == 0) {
      // The key of an entry can be any text, so it is never a list.
      const size_t brackets = command->get_option_no_throw("KEY") == nullptr ? 2 : 1;
      words.push_back(arg == kTerminator ? arg + kMark : MarkBrackets(arg, brackets));
      continue;
    }
    words.push_back(name);
    if (equals != std::string::npos) {
      words.push_back(MarkBrackets(arg.substr(equals + 1), 2));
    } else if (i + 1 < args.size()) {
      words.push_back(MarkBrackets(args[++i], 2));
    }
    while (i + 1 < args.size() && IsNextValue(*option, args[i + 1])) {
      words.insert(words.end(), {name, args[++i]});
    }
  }
  return words;
}

// Makes every option that takes values strip kMark from its values.
void ExpectMarks(CLI::App& app) {
  for (CLI::Option* option : app.get_options(
           [](CLI::Option* o) { return o->get_positional() || o->get_items_expected_min() > 0; })) {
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

}  // namespace

void ParseWords(CLI::App& app, const std::vector<std::string>& args) {
  Words words = Reword(app, args);
  ExpectMarks(app);
  std::reverse(words.begin(), words.end());  // CLI11 expects reverse order
  app.parse(std::move(words));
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

}  // namespace kvorum::client::cli
