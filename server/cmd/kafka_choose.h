#pragma once

#include <CLI/CLI.hpp>

namespace kvorum {

// Adds `kafka choose`, which tells the launcher in deploy/layer whether to run Java or Kvorum.
void AddKafkaChoose(CLI::App& kafka, int& exit_code);

}  // namespace kvorum
