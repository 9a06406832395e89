#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string>

#include "client/common/text/value_parser.h"

namespace kvorum {

// The name of the validator that normalizes numbers. It never rejects a value.
inline constexpr char kAsWritten[] = "as written";

// Makes all options parse integers as decimal, because CLI11 reads 010 as eight. Call it after all
// options have been added.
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
