#pragma once

#include <string>

#include "server/config/config_loader.h"
#include "server/kafka/properties/controller_file.h"

namespace kvorum {

// Runs one controller until it is stopped, and returns the exit code. The controller waits until it
// belongs to a cluster, serves as a member, and waits again after a hand-back or for a recovery.
//
// `kafka_file` is null unless it runs in KRaft's directory, and then owns `settings`. `greeting` is
// printed once it serves.
int RunController(LoadedConfig& settings, const kafka::ControllerFile* kafka_file = nullptr,
                  const std::string& greeting = "");

}  // namespace kvorum
