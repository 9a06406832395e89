#include "client/flags/help.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "client/common/text/value_parser.h"
#include "client/flags/command_tree.h"
#include "client/flags/help_page.h"

namespace kvorum::client::cli {
namespace {

// Thrown by the `help` command with the page to print.
class RequestedPage : public CLI::ParseError {
 public:
  explicit RequestedPage(std::string page) : CLI::ParseError(std::move(page), 0) {}
};

// Makes an option with CLI::CheckedTransformer or CLI::IsMember show only the names of its choices.
// CLI11 describes them as "value in {read->3,write->4} OR {3,4}", in the help and in errors.
void ShowChoicesByName(CLI::Option& option) {
  const std::string type = option.get_type_name();
  if (type.find(":{") == std::string::npos && type.find(":value in {") == std::string::npos) {
    return;
  }
  int index = 0;
  while (option.get_validator(index)->get_description().find('{') == std::string::npos) {
    ++index;
  }
  CLI::Validator& validator = *option.get_validator(index);
  const std::string table = validator.get_description();
  const size_t begin = table.find('{') + 1;
  std::vector<std::string> names = SplitList(table.substr(begin, table.find('}') - begin));
  for (std::string& name : names) {
    name.resize(std::min(name.find("->"), name.size()));
  }
  option.type_name(fmt::format("{{{}}}", fmt::join(names, ",")));
  validator.operation([original = validator, names](std::string& text) {
    const std::string typed = text;
    return original(text).empty()
               ? std::string()
               : fmt::format("{} is not one of {}", typed, fmt::join(names, ", "));
  });
  validator.description("");
}

void Install(CLI::App& command, const Manual& manual) {
  command.formatter_fn([&manual](const CLI::App* app, const std::string&, CLI::AppFormatMode) {
    return HelpPage(*app, manual);
  });
  for (CLI::Option* option : command.get_options()) {
    ShowChoicesByName(*option);
  }
  for (CLI::App* sub : command.get_subcommands([](CLI::App*) { return true; })) {
    for (const auto& [name, alias] : {std::pair("get", "describe"), {"describe", "get"}}) {
      if (sub->get_name() == name && FindSubcommand(command, alias) == nullptr) {
        sub->alias(alias);
      }
    }
    Install(*sub, manual);
  }
}

void AddHelpCommand(CLI::App& app, const Manual& manual) {
  const auto words = std::make_shared<std::vector<std::string>>();
  CLI::App* help = app.add_subcommand("help", "Print the help of a command");
  help->add_option("COMMAND", *words, "Name the command and its subcommand");
  help->callback([&app, &manual, words] {
    const CLI::App* command = &app;
    for (const std::string& word : *words) {
      const CLI::App* sub = FindSubcommand(*command, word);
      if (sub == nullptr && !SubcommandsOf(*command).empty()) {
        throw CLI::ValidationError(ExplainCommand(*command, word, manual.equivalents));
      }
      command = sub == nullptr ? command : sub;
    }
    throw RequestedPage(HelpPage(*command, manual));
  });
}

}  // namespace

void InstallHelp(CLI::App& app, const Manual& manual) {
  AddHelpCommand(app, manual);
  Install(app, manual);
  app.failure_message([&manual](const CLI::App* root, const CLI::Error& error) {
    return ExplainError(*root, error, manual.equivalents);
  });
}

bool PrintParseResult(const CLI::App& app, const CLI::ParseError& error, std::ostream& out,
                      std::ostream& err) {
  if (dynamic_cast<const RequestedPage*>(&error) != nullptr) {
    out << error.what();
    return true;
  }
  if (error.get_name() == "RequiredError" && app.remaining(/*recurse=*/true).empty() &&
      !SubcommandsOf(InnermostParsed(app)).empty()) {
    err << app.help() << "\nerror: a command is required\n";
    return false;
  }
  return app.exit(error, out, err) == 0;
}

}  // namespace kvorum::client::cli
