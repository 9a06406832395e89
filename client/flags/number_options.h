#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string>

#include "client/common/text/value_parser.h"

namespace kvorum {

// Among the validators of an option; it rejects nothing.
inline constexpr char kAsWritten[] = "as written";

// Makes every whole number of the command line a decimal one: to CLI11, 010 is eight. Call when all
// options are there.
inline void ReadNumbersAsWritten(CLI::App& app) {
  const CLI::Validator rewrite(
      [](std::string& text) {
        if (const Reading<int64_t> number = ParseWhole(text); number.value.has_value()) {
          text = std::to_string(*number.value);
        }
        return std::string();
      },
      "", kAsWritten);
  for (CLI::Option* option : app.get_options()) {
    const std::string type = option->get_type_name();
    if (type.starts_with("INT") || type.starts_with("UINT")) {
      option->transform(rewrite);
    }
  }
  for (CLI::App* command : app.get_subcommands([](CLI::App*) { return true; })) {
    ReadNumbersAsWritten(*command);
  }
}

}  // namespace kvorum
