#include "client/flags/help_page.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

#include "client/common/text/value_parser.h"
#include "client/flags/command_tree.h"

namespace kvorum::client::cli {
namespace {

constexpr size_t kPageWidth = 100;
constexpr size_t kOptionColumn = 30;
constexpr size_t kCommandColumn = 24;
constexpr size_t kMaxInlineChoices = 28;  // a longer list moves into the description
constexpr size_t kMaxOverviewExamples = 4;

// Appends `text` to `line`, and breaks it into lines that are indented by `indent`.
std::string Wrap(std::string line, const std::string& text, size_t indent) {
  std::string lines;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (line.size() > indent && line.size() + 1 + word.size() > kPageWidth) {
      lines += std::exchange(line, "") + "\n";
    }
    line.resize(line.size() > indent ? line.size() + 1 : indent, ' ');
    line += word;
  }
  return lines + line + "\n";
}

std::string Row(const std::string& name, const std::string& text, size_t column) {
  const std::string left = "  " + name;
  return left.size() + 2 <= column || text.empty() ? Wrap(left, text, column)
                                                   : left + "\n" + Wrap("", text, column);
}

std::string Section(const std::string& title, const std::string& rows) {
  return rows.empty() ? "" : fmt::format("\n{}:\n{}", title, rows);
}

// Returns the option's type without the descriptions that CLI11 appends for validators.
std::string TypeOf(const CLI::Option& option) {
  const std::string type = option.get_type_name();
  return option.get_items_expected_max() == 0 ? "" : type.substr(0, type.find(':'));
}

bool IsChoice(const std::string& type) { return type.starts_with('{') && type.ends_with('}'); }

std::string Describe(const CLI::Option& option, bool lists_choices) {
  std::string text = option.get_description();
  if (const std::string type = TypeOf(option); lists_choices && IsChoice(type)) {
    text += fmt::format("{}One of: {}", text.empty() ? "" : ". ",
                        fmt::join(SplitList(type.substr(1, type.size() - 2)), ", "));
  }
  std::vector<std::string> notes;
  if (option.get_required() && !option.get_positional()) {
    notes.emplace_back("required");
  }
  for (const CLI::Option* needed : option.get_needs()) {
    notes.push_back("needs " + needed->get_name());
  }
  if (!option.get_default_str().empty() && option.get_items_expected_max() > 0) {
    notes.push_back("default: " + option.get_default_str());
  }
  if (!option.get_envname().empty()) {
    notes.push_back("env: " + option.get_envname());
  }
  return notes.empty() ? text : fmt::format("{} ({})", text, fmt::join(notes, "; "));
}

std::string ArgumentName(const CLI::Option& option) {
  std::string name = option.get_name(/*positional=*/true);
  std::ranges::transform(name, name.begin(),
                         [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  return name;
}

std::string OptionRow(const CLI::Option& option) {
  std::vector<std::string> names;
  for (const std::string& name : option.get_snames()) {
    names.push_back("-" + name);
  }
  for (const std::string& name : option.get_lnames()) {
    names.push_back("--" + name);
  }
  const std::string type = TypeOf(option);
  const bool is_long = IsChoice(type) && type.size() > kMaxInlineChoices;
  return Row(fmt::format("{}{}{}", fmt::join(names, ", "), type.empty() ? "" : " ",
                         is_long ? "NAME" : type),
             option.get_positional() ? "Same as the argument " + ArgumentName(option)
                                     : Describe(option, is_long),
             kOptionColumn);
}

// Newer versions of CLI11 also list the options that a command inherits from its parents.
std::vector<const CLI::Option*> OwnOptionsOf(const CLI::App& command) {
  std::vector<const CLI::Option*> options = command.get_options();
  if (const CLI::App* parent = command.get_parent()) {
    for (const CLI::Option* inherited : parent->get_options()) {
      std::erase(options, inherited);
    }
  }
  return options;
}

std::string OptionRows(const CLI::App& command, const std::string& group) {
  std::string rows;
  for (const CLI::Option* option : OwnOptionsOf(command)) {
    if (option->nonpositional() && option->get_group() == group &&
        option != command.get_help_ptr()) {
      rows += OptionRow(*option);
    }
  }
  return rows;
}

std::string OptionSections(const CLI::App& command) {
  const std::string ungrouped = CLI::OptionDefaults().get_group();  // differs between versions
  std::string arguments;
  for (const CLI::Option* option : OwnOptionsOf(command)) {
    if (option->get_positional()) {
      arguments += Row(ArgumentName(*option), Describe(*option, true), kOptionColumn);
    }
  }
  std::string text = Section("Arguments", arguments);
  for (const CLI::App* group : OptionGroupsOf(command)) {
    const char* count = group->get_require_option_max() == 1 ? " (exactly one)" : " (at least one)";
    text += Section(fmt::format("Options that select the {}{}", group->get_group(),
                                group->get_require_option_min() > 0 ? count : ""),
                    OptionRows(*group, ungrouped));
  }
  for (const std::string& group : command.get_groups()) {
    if (group == ungrouped) {
      text += Section("Options", OptionRows(command, group) +
                                     Row("-h, --help", "Print this help", kOptionColumn));
    } else if (!group.empty()) {
      text += Section(group, OptionRows(command, group));
    }
  }
  return text;
}

// Lists a command with the first sentence of its description.
std::string CommandRow(const CLI::App& command) {
  const std::string description = command.get_description();
  return Row(command.get_name(), description.substr(0, description.find(". ")), kCommandColumn);
}

std::string CommandSections(const CLI::App& command, const Manual& manual) {
  std::vector<const CLI::App*> rest = SubcommandsOf(command);
  const bool is_grouped = command.get_parent() == nullptr && !manual.groups.empty();
  std::string text;
  for (size_t i = 0; is_grouped && i < manual.groups.size(); ++i) {
    std::string rows;
    for (const std::string& name : manual.groups[i].commands) {
      if (const CLI::App* sub = FindSubcommand(command, name)) {
        rows += CommandRow(*sub);
        std::erase(rest, sub);
      }
    }
    text += Section(manual.groups[i].title, rows);
  }
  std::string rows;
  for (const CLI::App* sub : rest) {
    rows += CommandRow(*sub);
  }
  return text + Section(is_grouped ? "Other commands" : "Commands", rows);
}

// Returns the commands that an example line names, from the program to the innermost one.
std::vector<const CLI::App*> CommandsNamedBy(const CLI::App& root, const std::string& line) {
  std::vector<const CLI::App*> path{&root};
  std::istringstream words(line.substr(root.get_name().size()));
  for (std::string word; words >> word && FindSubcommand(*path.back(), word) != nullptr;) {
    path.push_back(FindSubcommand(*path.back(), word));
  }
  return path;
}

// Returns all examples of a command, or the first example of a few of its subcommands.
std::string ExampleRows(const CLI::App& root, const CLI::App& command, const Manual& manual) {
  std::string rows;
  std::string comment;
  std::set<const CLI::App*> shown;
  bool is_shown = false;
  std::istringstream lines{std::string(manual.examples)};
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with('#')) {
      comment = line;
    } else if (line.starts_with(root.get_name())) {
      const std::vector<const CLI::App*> path = CommandsNamedBy(root, line);
      const auto at = std::ranges::find(path, &command);
      is_shown = at != path.end() &&
                 (at + 1 == path.end() ||
                  (shown.size() < kMaxOverviewExamples && shown.insert(*(at + 1)).second));
      rows += is_shown ? fmt::format("  {}\n  {}\n", comment, line) : "";
    } else if (is_shown && !line.empty()) {
      rows += fmt::format("  {}\n", line);
    }
  }
  return rows;
}

std::string UsageLine(const CLI::App& root, const CLI::App& command) {
  std::string line = fmt::format("Usage: {} {}{}[OPTIONS]", root.get_name(), PathPrefixOf(command),
                                 SubcommandsOf(command).empty() ? "" : "COMMAND ");
  for (const CLI::Option* option : OwnOptionsOf(command)) {
    if (option->get_positional()) {
      const std::string name =
          ArgumentName(*option) + (option->get_expected_max() > 1 ? "..." : "");
      line += option->get_required() ? " " + name : fmt::format(" [{}]", name);
    }
  }
  return line + "\n";
}

}  // namespace

std::string HelpPage(const CLI::App& command, const Manual& manual) {
  const CLI::App* root = &command;
  while (root->get_parent() != nullptr) {
    root = root->get_parent();
  }
  std::string page = Wrap("", command.get_description() + ".", 0) + "\n";
  page += UsageLine(*root, command);
  if (!command.get_aliases().empty()) {
    page += fmt::format("Alias: {}\n", fmt::join(command.get_aliases(), ", "));
  }
  page += CommandSections(command, manual);
  page += Section("Examples", ExampleRows(*root, command, manual));
  page += OptionSections(command);
  const std::string& footer = root == &command ? manual.footer : manual.command_footer;
  return footer.empty() ? page : fmt::format("{}\n{}\n", page, footer);
}

}  // namespace kvorum::client::cli
