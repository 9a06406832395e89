#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/flags/command_line.h"
#include "client/flags/number_options.h"
#include "client/flags/suggestions.h"

namespace kvorum::fuzz {

// Checks command-line parsing for every kind of command and option. Each input line is one word.
inline std::string CommandLineFault(std::string_view bytes) {
  std::vector<std::string> words;
  while (!bytes.empty()) {
    const std::string_view word = bytes.substr(0, bytes.find('\n'));
    words.emplace_back(word);
    bytes.remove_prefix(std::min(word.size() + 1, bytes.size()));
  }
  CLI::App app;
  app.require_subcommand(1);
  app.fallthrough();
  std::string name;
  std::vector<std::string> pairs;
  int64_t count = 0;
  bool is_sure = false;
  app.add_option("--timeout", name);
  CLI::App* create = app.add_subcommand("topic")->add_subcommand("create");
  create->add_option("NAME", name)->required();
  create->add_option("--config", pairs)->check([](const std::string& pair) {
    return pair.find('=') == std::string::npos ? std::string("no pair") : std::string();
  });
  create->add_option("--partitions", count)->check(client::cli::AtLeast(1));
  create->add_flag("--yes", is_sure);
  ReadNumbersAsWritten(app);
  try {
    client::cli::ParseWords(app, words);
  } catch (const CLI::ParseError& error) {
    return client::cli::ExplainError(app, error, {}).empty() ? "refused without a cause" : "";
  }
  return count < 0 ? "accepted out of its range" : "";
}

}  // namespace kvorum::fuzz
