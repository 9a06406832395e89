#pragma once

#include <CLI/CLI.hpp>

namespace kvorum {

// Adds `format`, which replaces `kafka-storage format`, to the command `kvorumd kafka`.
void AddKafkaFormat(CLI::App& kafka, int& exit_code);

}  // namespace kvorum
