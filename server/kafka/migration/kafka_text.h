#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/uuid.h"

// The text formats of Kafka's files and tools.
namespace kvorum::kafka {

// Kafka writes an id as 22 characters of URL-safe base64.
std::string KafkaIdText(const Uuid& id);
std::optional<Uuid> ParseKafkaId(std::string_view text);

std::string SnapshotFileName(OffsetAndEpoch id);

// Parses a comma-separated list of ID@HOST:PORT. With `has_directory_ids`, each item ends in
// :DIRECTORY_ID. The result is sorted by id, and the error is INVALID_REQUEST.
absl::StatusOr<std::vector<v1::KafkaVoter>> ParseKafkaVoters(std::string_view text,
                                                             bool has_directory_ids);

// Parses a Java properties file, with comments, continuation lines and escapes. Values are trimmed.
// A \u escape above 127 becomes '?', because no value that the import uses can hold one.
using Properties = std::map<std::string, std::string, std::less<>>;
Properties ParseProperties(std::string_view text);

}  // namespace kvorum::kafka
