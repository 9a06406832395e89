#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

namespace kvorum::client::cli {

// Parses `args`, which lack the program's name, as people mean them. By itself CLI11 takes "++" for
// the end of a command, the word after "--name=" for the value of that, and a name after an option
// that may come several times for one more value of it. Throws CLI::ParseError, for app.exit().
void ParseWords(CLI::App& app, const std::vector<std::string>& args);

// For CLI::App::failure_message: what is wrong, on one line, with the nearest known command or flag
// where one is not known.
std::string ExplainError(const CLI::App* app, const CLI::Error& error);

// A whole number from `min` on, for CLI::Option::check: says so, whatever is given instead.
CLI::Validator AtLeast(int64_t min, int64_t max = std::numeric_limits<int32_t>::max());

// For the beginning of main(). A stdout that is closed stays so, instead of becoming the next file
// or connection that is opened; one that nobody reads fails, instead of ending the process.
void PrepareOutput();

}  // namespace kvorum::client::cli
