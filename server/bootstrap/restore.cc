#include "server/bootstrap/restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <system_error>
#include <utility>
#include <vector>

#include "server/backup/sha256.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/kafka/kraft_files/take_over.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/restored_image.h"
#include "server/node/control_codec.h"
#include "server/offline/format.h"
#include "server/offline/offline_replica.h"
#include "storage/datadir/guard_file.h"
#include "storage/datadir/small_file.h"
#include "storage/rocksdb/rocksdb_storage.h"

namespace kvorum {
namespace {

constexpr size_t kChunkBytes = size_t{256} << 10;

// Returns the path of the marker for restore data that was written before meta.properties.
std::string UnfinishedPath(const std::string& data_dir) { return data_dir + "/restore.unfinished"; }

std::string EncodeVoters(const std::vector<InitialVoter>& initial_voters) {
  std::vector<raft::Voter> voters;
  for (const InitialVoter& voter : initial_voters) {
    voters.push_back({voter.key, {voter.host, voter.port}});
  }
  return *EncodeVoterSet(raft::VoterSet(std::move(voters)));
}

SnapshotManifest ManifestOf(const MetaProperties& properties, const MetadataImage& image) {
  const Provenance& provenance = image.provenance();
  SnapshotManifest manifest;
  manifest.id = provenance.position();
  // There is no earlier log to hash, so any value works if all voters compute the same one.
  manifest.chain_hash = Hash64(fmt::format("{}", manifest.id), properties.generation);
  manifest.last_append_time_ms = provenance.append_time_ms;
  manifest.state_hash = image.StateHash();
  manifest.voters = EncodeVoters(properties.initial_voters);
  return manifest;
}

absl::StatusOr<SnapshotManifest> WriteSnapshotNow(
    Storage& storage, SnapshotManifest manifest,
    const std::shared_ptr<const MetadataImage>& image) {
  const auto chunker = std::make_shared<ImageChunker>(image, Audience::kControllers, kChunkBytes);
  std::promise<absl::StatusOr<SnapshotManifest>> made;
  storage.WriteSnapshot(
      std::move(manifest), [chunker] { return chunker->Next(); },
      [&made](absl::StatusOr<SnapshotManifest> result) { made.set_value(std::move(result)); });
  return made.get_future().get();
}

// The restore counts as unfinished until the directory is formatted too.
absl::Status StoreFirstSnapshot(const MetaProperties& properties, const std::string& data_dir,
                                const std::shared_ptr<const MetadataImage>& image) {
  KVORUM_RETURN_IF_ERROR(WriteFileAtOnce(data_dir, UnfinishedPath(data_dir),
                                         "# Of no use once meta.properties is there.\n"));
  KVORUM_ASSIGN_OR_RETURN(const std::unique_ptr<RocksDbStorage> storage,
                          RocksDbStorage::Open(StorageOptionsFor(data_dir, properties)));
  KVORUM_RETURN_IF_ERROR(storage->Recover().status());
  return InstallImage(*storage, properties, image, Epoch(0));
}

}  // namespace

absl::Status CheckOrigin(const v1::Origin& origin) {
  return origin.digest().size() == backup::kDigestBytes
             ? absl::OkStatus()
             : InvalidRequest(
                   fmt::format("origin.digest: got {} bytes, but a SHA-256 digest has {}",
                               origin.digest().size(), backup::kDigestBytes));
}

uint64_t GenerationOfRestored(uint64_t empty, const v1::Origin& origin) {
  const std::string brokers = origin.lets_brokers_serve() ? "serve" : "wait";
  const uint64_t hash = Hash64(origin.digest() + brokers, empty);
  return origin.restore_time_s() == 0 ? std::max<uint64_t>(hash, 1)
                                      : hash << 32 | origin.restore_time_s();
}

absl::StatusOr<std::shared_ptr<const MetadataImage>> ImageFor(const v1::Origin& origin,
                                                              const backup::Backup& backup,
                                                              uint64_t generation) {
  if (backup.digest != origin.digest()) {
    return InvalidRequest("origin.digest: does not match the backup that was sent");
  }
  if (origin.has_take_over() != backup.head.has_kraft_source() ||
      origin.take_over().SerializeAsString() != backup.head.kraft_source().SerializeAsString()) {
    return InvalidRequest("origin.take_over: it must equal kraft_source in the head of the backup");
  }
  if (origin.has_take_over()) {
    return kafka::TakenOverImage(*backup.image, generation);
  }
  return RestoredImage(
      backup.image,
      origin.lets_brokers_serve() ? RestoredBrokers::kMayServe : RestoredBrokers::kHeldBack,
      origin.restore_time_s());
}

absl::Status RemoveUnfinishedRestore(const std::string& data_dir) {
  const std::string mark = UnfinishedPath(data_dir);
  if (!std::filesystem::exists(mark) || !absl::IsNotFound(ReadMetaProperties(data_dir).status())) {
    return absl::OkStatus();
  }
  for (const std::string& path : {LogDirectory(data_dir), SnapshotDirectory(data_dir),
                                  GuardPath(data_dir, 0), GuardPath(data_dir, 1), mark}) {
    std::error_code error;
    std::filesystem::remove_all(path, error);
    if (error) {
      return absl::UnavailableError(fmt::format("remove {}: {}", path, error.message()));
    }
  }
  return SyncDirectory(data_dir);
}

absl::StatusOr<MetaProperties> InstallFirstState(
    const ServerConfig& config, const std::string& cluster_id, uint64_t generation,
    const std::vector<InitialVoter>& voters, const std::shared_ptr<const MetadataImage>& image) {
  KVORUM_RETURN_IF_ERROR(RemoveUnfinishedRestore(config.data_dir));
  FormatRequest request{.data_dir = config.data_dir,
                        .cluster_id = cluster_id,
                        .node_id = config.node_id.value_or(-1),
                        .initial_voters = voters,
                        .generation = generation,
                        .has_drawn_ids = true};
  if (image != nullptr) {
    request.fill = [&](const MetaProperties& properties) {
      return StoreFirstSnapshot(properties, config.data_dir, image);
    };
  }
  KVORUM_ASSIGN_OR_RETURN(const MetaProperties properties, Format(request));
  std::error_code error;  // a leftover marker is harmless
  std::filesystem::remove(UnfinishedPath(config.data_dir), error);
  return properties;
}

absl::Status InstallImage(Storage& storage, const MetaProperties& properties,
                          const std::shared_ptr<const MetadataImage>& image, Epoch known_epoch) {
  KVORUM_ASSIGN_OR_RETURN(const SnapshotManifest made,
                          WriteSnapshotNow(storage, ManifestOf(properties, *image), image));
  StorageWrite write;
  write.quorum_state = QuorumState{.epoch = std::max(made.id.epoch, known_epoch)};
  write.install = made;
  std::promise<absl::Status> done;
  storage.Submit(std::move(write), [&done](const absl::Status& status) { done.set_value(status); });
  return done.get_future().get();
}

}  // namespace kvorum
