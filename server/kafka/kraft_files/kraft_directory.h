#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>

#include "absl/status/statusor.h"
#include "server/base/uuid.h"
#include "server/kafka/kraft_files/kraft_log.h"
#include "server/kafka/properties/properties_file.h"

// Reads the files of a KRaft controller. All functions block, and none writes anything.
namespace kvorum::kafka {

inline constexpr char kMetadataPartition[] = "__cluster_metadata-0";
// A file in that folder. KRaft exits without changing anything, because it cannot parse the name.
inline constexpr char kMoveMarkerFile[] = "moved-to-kvorum.checkpoint";

// A controller's metadata.log.dir, or a copy of it.
struct KraftDirectory {
  std::filesystem::path path;
  std::string cluster_id;
  int32_t node_id = 0;
  Uuid directory_id;
  bool is_in_use = false;  // a process on this machine holds Kafka's lock on it
};

// `path` may also name the __cluster_metadata-0 directory within it.
absl::StatusOr<KraftDirectory> OpenKraftDirectory(const std::string& path);

// Returns false if the directory has no records besides those of its formatting. It reads no file,
// so a damaged log counts as a log.
bool HasKraftLog(const KraftDirectory& directory);

// Reads the newest complete snapshot and the segments after it. Errors are as in KraftLogReader.
absl::StatusOr<KraftLog> ReadKraftLog(const KraftDirectory& directory, KraftLogReader::Depth depth);

}  // namespace kvorum::kafka
