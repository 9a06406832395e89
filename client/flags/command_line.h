#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

namespace kvorum::client::cli {

// Parses `args`, which exclude the program name, and works around three CLI11 behaviors. CLI11
// treats "++" as the end of a command, takes the word after "--name=" as its value, and takes a
// positional argument after a repeatable option as another value. Throws CLI::ParseError, which is
// meant for PrintParseResult.
void ParseWords(CLI::App& app, const std::vector<std::string>& args);

// Returns a validator for integers from `min` to `max`. Its error message always states the range.
CLI::Validator AtLeast(int64_t min, int64_t max = std::numeric_limits<int32_t>::max());

}  // namespace kvorum::client::cli
