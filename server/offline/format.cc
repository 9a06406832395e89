#include "server/offline/format.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <random>

#include "client/common/text/utf8.h"
#include "client/common/text/value_parser.h"
#include "server/base/cluster_id.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/random.h"
#include "server/base/status_macros.h"
#include "storage/datadir/birth_file.h"
#include "storage/rocksdb/rocksdb_storage.h"

namespace kvorum {
namespace {

// What the very same request made of this directory earlier: a container formats at each start.
// nullopt: it is not formatted. AlreadyExists: by another request.
absl::StatusOr<std::optional<MetaProperties>> FindSameFormat(const FormatRequest& request,
                                                             const MetaProperties& wanted) {
  absl::StatusOr<MetaProperties> existing = ReadMetaProperties(request.data_dir);
  if (absl::IsNotFound(existing.status())) {
    return std::optional<MetaProperties>();
  }
  KVORUM_RETURN_IF_ERROR(existing.status());
  // A request that names no directory id has had one drawn, then as now.
  const bool is_drawn = request.initial_voters.empty() && request.directory_id.empty();
  if (existing->cluster_id == wanted.cluster_id && existing->generation == wanted.generation &&
      existing->node_id == wanted.node_id && existing->initial_voters == wanted.initial_voters &&
      (is_drawn || existing->directory_id == wanted.directory_id)) {
    return std::optional(*std::move(existing));
  }
  const std::string message = fmt::format(
      "{} is already formatted for node {} of cluster \"{}\", with different options; a second "
      "identity for the same log could vote twice. Name another directory, or move this one aside",
      request.data_dir, existing->node_id, existing->cluster_id);
  return absl::AlreadyExistsError(message);
}

// A single voter has nobody to ask.
ClaimRecord NewClaimRecord(const FormatRequest& request, const MetaProperties& properties) {
  return request.has_drawn_ids || properties.initial_voters.size() <= 1
             ? BornWithDrawnIds(properties)
             : ClaimRecord{.birth_id = *Uuid::Parse(RandomId())};
}

absl::StatusOr<MetaProperties> WriteFormat(const FormatRequest& request,
                                           MetaProperties properties) {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<MetaProperties> same,
                          FindSameFormat(request, properties));
  if (same.has_value()) {
    return *same;
  }
  KVORUM_RETURN_IF_ERROR(CreateDataDirectory(request.data_dir));
  // Before anything is written: a node does not start on what others may write to.
  bool is_group_writable = false;
  KVORUM_RETURN_IF_ERROR(CheckDirectorySafety(request.data_dir, is_group_writable));
  KVORUM_RETURN_IF_ERROR(
      RocksDbStorage::Format({.data_dir = request.data_dir,
                              .cluster_id = request.cluster_id,
                              .replica = {properties.node_id, properties.directory_id}}));
  if (request.fill != nullptr) {
    KVORUM_RETURN_IF_ERROR(request.fill(properties));
  }
  const ClaimRecord birth = NewClaimRecord(request, properties);
  KVORUM_RETURN_IF_ERROR(WriteBirthFile(request.data_dir, birth));
  properties.format_version = FormatVersionFor(birth);
  // Last: it is what makes the directory formatted.
  KVORUM_RETURN_IF_ERROR(WriteMetaProperties(request.data_dir, properties));
  return properties;
}

// For a node that begins as an observer (cf. `kafka-storage format --no-initial-controllers`).
absl::StatusOr<MetaProperties> FormatToJoin(const FormatRequest& request) {
  if (request.node_id < 0) {
    return InvalidRequest(fmt::format("--node-id {} must be 0 or greater", request.node_id));
  }
  if (!request.generation.has_value()) {
    return InvalidRequest(
        "neither voters nor the generation of a quorum to join were given; `kvorumctl quorum "
        "describe` shows the generation");
  }
  const std::string text = request.directory_id.empty() ? RandomId() : request.directory_id;
  const std::optional<Uuid> directory = Uuid::Parse(text);
  if (!directory.has_value() || directory->is_zero()) {
    return InvalidRequest(
        fmt::format("--directory-id \"{}\" must be a UUID; `kvorumd random-id` generates one",
                    CutText(text, 64)));
  }
  return WriteFormat(request, {.cluster_id = request.cluster_id,
                               .generation = *request.generation,
                               .node_id = NodeId(request.node_id),
                               .directory_id = *directory,
                               .initial_voters = {}});
}

}  // namespace

absl::Status CheckClusterId(const std::string& cluster_id) {
  if (!IsValidClusterId(cluster_id)) {
    return InvalidRequest(
        fmt::format("cluster id \"{}\" must have {}", cluster_id, kClusterIdRule));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<uint64_t>> ParseGeneration(std::string_view text) {
  text = Unquote(text);
  if (text.empty()) {
    return std::optional<uint64_t>();
  }
  uint64_t generation = 0;
  const char* const last = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), last, generation, /*base=*/16);
  if (error != std::errc() || end != last || text.size() != 16 || generation == 0) {
    return InvalidRequest(
        fmt::format("--generation: \"{}\" must be 16 hexadecimal digits, as `kvorumctl quorum "
                    "describe` shows them",
                    text));
  }
  return std::optional(generation);
}

uint64_t GenerationOf(const std::string& cluster_id, const std::vector<InitialVoter>& voters) {
  std::string text = cluster_id;
  for (const InitialVoter& voter : voters) {
    text += fmt::format("\n{}@{}:{}", voter.key.node_id, voter.host, voter.port);
    text += voter.key.directory_id.ToString();
  }
  return std::max<uint64_t>(Hash64(text), 1);  // 0 stands for "not told" in places
}

absl::StatusOr<MetaProperties> Format(const FormatRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckClusterId(request.cluster_id));
  if (request.initial_voters.empty()) {
    return FormatToJoin(request);
  }
  const NodeId node_id(request.node_id);
  const auto self =
      std::find_if(request.initial_voters.begin(), request.initial_voters.end(),
                   [&](const InitialVoter& voter) { return voter.key.node_id == node_id; });
  if (self == request.initial_voters.end()) {
    return InvalidRequest(fmt::format("--initial-voters has no node {}", node_id));
  }
  return WriteFormat(request, {.cluster_id = request.cluster_id,
                               .generation = request.generation.value_or(
                                   GenerationOf(request.cluster_id, request.initial_voters)),
                               .node_id = node_id,
                               .directory_id = self->key.directory_id,
                               .initial_voters = request.initial_voters});
}

uint64_t RandomSeed() {
  std::random_device entropy;
  return (uint64_t{entropy()} << 32) | entropy();
}

std::string RandomId() {
  // Both halves from the system: a generator seeded with 64 bits could not draw all UUIDs.
  std::array<uint8_t, Uuid::kBytes> bytes;
  Random high(RandomSeed());
  const std::string first = Uuid::FromRandom(high).ToBytes();
  const uint64_t low = RandomSeed();
  std::copy(first.begin(), first.end(), bytes.begin());
  for (size_t i = 9; i < Uuid::kBytes; ++i) {
    bytes[i] = static_cast<uint8_t>(low >> (8 * (i - 8)));
  }
  return Uuid(bytes).ToString();
}

}  // namespace kvorum
