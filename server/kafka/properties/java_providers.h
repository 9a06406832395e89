#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/kafka/properties/kafka_text.h"

namespace kvorum::kafka {

// The program that runs config providers in Kafka's Java. deploy/layer has its source.
inline constexpr char kJavaProvidersProgram[] = "kvorum-java-providers";

// Returns the value of each of `variables`, which have the form ${provider:path:key}. `providers`
// has the config.providers keys that declare them. It starts kJavaProvidersProgram from the PATH,
// and blocks for at most 5 minutes. No value is written to a disk. Returns NotFound if the program
// is missing, and fails if the values have more than `max_bytes`.
absl::StatusOr<std::vector<std::string>> ResolveInJava(const Properties& providers,
                                                       const std::vector<std::string>& variables,
                                                       size_t max_bytes);

}  // namespace kvorum::kafka
