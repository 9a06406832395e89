#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/config/host_port.h"
#include "server/kafka/properties/kafka_text.h"

// Reads single values from a controller's properties. An error begins with the key.
namespace kvorum::kafka {

// Returns `fallback` if the key is absent or empty.
std::string PropertyOr(const Properties& properties, std::string_view key,
                       std::string_view fallback = "");

// Both return nullopt if the key is absent or empty.
absl::StatusOr<std::optional<int64_t>> WholeProperty(const Properties& properties,
                                                     std::string_view key);
absl::StatusOr<std::optional<bool>> BooleanProperty(const Properties& properties,
                                                    std::string_view key);

// Parses [NAME://]HOST:PORT. An empty host becomes 0.0.0.0.
absl::StatusOr<HostPort> ParseKafkaAddress(std::string_view key, std::string_view text);

// Returns the address of a listener in `key`, which is listeners or advertised.listeners. Returns
// nullopt if the list lacks that listener.
absl::StatusOr<std::optional<HostPort>> ListenerAddress(const Properties& properties,
                                                        std::string_view key,
                                                        std::string_view listener);

// Returns the security protocol of a listener in upper case, or nullopt if
// listener.security.protocol.map is set and lacks the listener.
std::optional<std::string> ListenerProtocol(const Properties& properties,
                                            std::string_view listener);

// Returns the directory that holds the metadata log. Fails if the log directories are in quotes or
// brackets, which Kafka takes as part of a name.
absl::StatusOr<std::string> MetadataDirOf(const Properties& properties);

}  // namespace kvorum::kafka
