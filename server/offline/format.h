#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// What `kvorumd format` was told.
struct FormatRequest {
  std::string data_dir;
  std::string cluster_id;
  int32_t node_id = 0;
  std::vector<InitialVoter> initial_voters;  // includes this node; empty: it is to join a quorum
  std::optional<uint64_t> generation;        // absent: GenerationOf() the two above; not to join
  std::string directory_id;                  // of a node that is to join; empty: one is drawn
  // The voters' disks have drawn their directory ids themselves, so none of them can be another's:
  // the node may vote at once. Else it must be born first (server/identity).
  bool has_drawn_ids = false;
  // Puts into the new storage what the cluster begins with; null: nothing.
  std::function<absl::Status(const MetaProperties&)> fill = nullptr;
};

// 16 hexadecimal digits; nullopt for an empty text.
absl::StatusOr<std::optional<uint64_t>> ParseGeneration(std::string_view text);

// The life of a cluster: drawn from what all its nodes are formatted with, so that all agree
// without talking, and two clusters that share a name by mistake do not.
uint64_t GenerationOf(const std::string& cluster_id, const std::vector<InitialVoter>& voters);

// Fails unless IsValidClusterId accepts it.
absl::Status CheckClusterId(const std::string& cluster_id);

// Prepares an empty data directory (cf. `kafka-storage format`). Changes nothing if the same
// request made it; AlreadyExists if another one did.
absl::StatusOr<MetaProperties> Format(const FormatRequest& request);

// A random (version 4) UUID from the system's entropy.
std::string RandomId();
// A random number from the system's entropy.
uint64_t RandomSeed();

}  // namespace kvorum
