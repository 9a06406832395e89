#pragma once

#include "absl/status/statusor.h"
#include "server/kafka/properties/kafka_text.h"

namespace kvorum::kafka {

// Replaces each ${provider:[path:]key} in the values, as Kafka does. Providers other than Kafka's
// file, directory and env run in Java. A variable of a provider that config.providers does not list
// stays as it is. It fails if a variable has no value, where Kafka would use the variable's own
// text. The error begins with the property's key. Only `file` declares providers.
absl::StatusOr<Properties> ResolveConfigProviders(const Properties& properties,
                                                  const Properties& file);

}  // namespace kvorum::kafka
