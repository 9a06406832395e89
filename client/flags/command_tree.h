#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace kvorum::client::cli {

// Returns the subcommands of `command`, without its option groups.
inline std::vector<const CLI::App*> SubcommandsOf(const CLI::App& command) {
  return command.get_subcommands([](const CLI::App* sub) { return !sub->get_name().empty(); });
}

// Returns the option groups of `command`, which CLI11 stores as subcommands without a name.
inline std::vector<const CLI::App*> OptionGroupsOf(const CLI::App& command) {
  return command.get_subcommands([](const CLI::App* sub) { return sub->get_name().empty(); });
}

// Returns the subcommand with this name or alias, or null if there is none.
inline const CLI::App* FindSubcommand(const CLI::App& command, const std::string& name) {
  for (const CLI::App* sub : SubcommandsOf(command)) {
    if (sub->check_name(name)) {
      return sub;
    }
  }
  return nullptr;
}

// Returns the innermost parsed command, such as `topic create` for `kvorumctl topic create x`.
inline const CLI::App& InnermostParsed(const CLI::App& app) {
  for (const CLI::App* sub : app.get_subcommands()) {
    if (!sub->get_name().empty()) {
      return InnermostParsed(*sub);
    }
  }
  return app;
}

// Returns the words that select `command`, each followed by a space, without the program's name.
inline std::string PathPrefixOf(const CLI::App& command) {
  const CLI::App* parent = command.get_parent();
  return parent == nullptr ? "" : PathPrefixOf(*parent) + command.get_name() + " ";
}

}  // namespace kvorum::client::cli
