#pragma once

#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// Returns false also if the caller may not ask, or the controllers have no Kafka support.
bool IsKafkaCluster(const CommandContext& context);

// Converts a hexadecimal UUID to the base64 form of Kafka's tools, logs and files.
std::string ToKafkaId(const std::string& uuid);

// Converts an id in Kafka's form to a hexadecimal UUID. Returns any other text unchanged.
std::string FromKafkaId(const std::string& text);

}  // namespace kvorum::client::cli
