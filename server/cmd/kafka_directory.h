#pragma once

#include <CLI/CLI.hpp>

namespace kvorum {

// Adds `kvorumd kafka directory`, with which the image's entry point finds the metadata directory.
void AddKafkaDirectory(CLI::App& kafka, int& exit_code);

}  // namespace kvorum
