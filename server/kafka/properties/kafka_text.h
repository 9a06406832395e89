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

using Properties = std::map<std::string, std::string, std::less<>>;

// Parses the decoded text of a Java properties file, with comments, continuation lines and escapes.
// The last of repeated keys wins. Values are trimmed, and a malformed \u escape is kept as it is.
Properties ParseProperties(std::string_view text);

}  // namespace kvorum::kafka
