#include "server/kafka/take_over/switch_storage.h"

#include <fmt/format.h>

#include <vector>

#include "server/backup/backup.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/random.h"
#include "server/base/status_macros.h"
#include "server/bootstrap/join.h"
#include "server/bootstrap/restore.h"
#include "server/kafka/kraft_files/export.h"
#include "server/kafka/kraft_files/take_over.h"
#include "server/metadata/restored_image.h"
#include "server/offline/format.h"
#include "server/offline/initial_voters.h"
#include "server/rpc/cluster/switch_peers.h"

namespace kvorum {
namespace {

// The directory ids are derived, because a voter that still runs KRaft cannot be asked for one.
// SwitchAgreement lets only one directory take each of them.
absl::StatusOr<std::vector<InitialVoter>> InitialVotersOf(const v1::FirstState& first) {
  std::vector<InitialVoter> voters;
  for (const v1::KafkaVoter& voter : first.voters()) {
    Random random(Hash64(fmt::format("voter {}", voter.node_id()), first.generation()));
    voters.push_back({{NodeId(voter.node_id()), Uuid::FromRandom(random)},
                      voter.host(),
                      static_cast<uint16_t>(voter.port())});
  }
  KVORUM_RETURN_IF_ERROR(CheckAndSortVoters("KRaft's voters", voters));
  return voters;
}

}  // namespace

absl::StatusOr<v1::HandBackSnapshot> SwitchStorage::Export(
    const std::shared_ptr<const MetadataImage>& image) {
  v1::HandBackSnapshot snapshot;
  *snapshot.mutable_voters() = image->kafka().cluster->kraft_voters();
  std::vector<v1::KafkaVoter> dynamic_voters;
  if (!HasStaticQuorum(*image->kafka().cluster)) {
    dynamic_voters.assign(snapshot.voters().begin(), snapshot.voters().end());
  }
  KVORUM_ASSIGN_OR_RETURN(const kafka::ExportedSnapshot exported,
                          kafka::ExportToKraft(image, dynamic_voters));
  *snapshot.mutable_position() =
      kafka::SwitchPosition{exported.id.epoch.value(), exported.id.offset.value()}.ToProto();
  KVORUM_ASSIGN_OR_RETURN(*snapshot.mutable_file(), directory().StoreFile(exported.bytes));
  return snapshot;
}

absl::Status SwitchStorage::WriteMarker(kafka::SwitchPosition position) {
  LogInfo("move", "disabling the directory for KRaft at epoch={} offset={}", position.epoch,
          position.offset);
  return directory().WriteMarker(position);
}

absl::Status SwitchStorage::RemoveMarker() { return directory().RemoveMarker(); }

absl::Status SwitchStorage::SaveState(const v1::MoveState& state) {
  return directory().SaveState(state);
}

absl::StatusOr<v1::MoveFile> SwitchStorage::StoreImport() {
  return directory().StoreFile(parts_.own_import);
}

absl::Status SwitchStorage::Download(const kafka::SwitchPeer& peer, const v1::MoveFile& file) {
  if (directory().HasFile(file)) {
    return absl::OkStatus();
  }
  const absl::StatusOr<std::string> bytes =
      rpc::DownloadMoveFile({peer.address.host, peer.address.port}, file, *parts_.security);
  if (bytes.ok()) {
    KVORUM_RETURN_IF_ERROR(directory().StoreFile(*bytes).status());
  }
  if (!bytes.ok() || !directory().HasFile(file)) {
    return absl::UnavailableError(
        fmt::format("cannot download the metadata from {}: {}", peer.address.ToString(),
                    bytes.ok() ? "its digest is wrong" : MessageOf(bytes.status())));
  }
  return absl::OkStatus();
}

absl::Status SwitchStorage::Install(const v1::FirstState& first, bool is_voter) {
  parts_.own_import = std::string();
  if (const auto existing = ReadMetaProperties(config_.data_dir);
      existing.ok() && existing->generation == first.generation()) {
    return absl::OkStatus();
  }
  KVORUM_RETURN_IF_ERROR(SetDataAside());
  KVORUM_RETURN_IF_ERROR(is_voter ? InstallVoter(first) : InstallObserver(first));
  if (!is_voter) {
    LogWarning("move",
               "joining as an observer, because this directory is not one of the original voters'. "
               "It becomes a voter once it has caught up if controller.quorum.voters names it, or "
               "with controller.quorum.auto.join.enable. Otherwise run `kafka-metadata-quorum "
               "add-controller`");
  } else if (first.is_supplied()) {
    LogInfo("move", "installed the metadata of a restore or a recovery in epoch={}", first.epoch());
  } else if (first.source().offset() == 0) {
    LogInfo("move", "founded a new cluster in epoch={}", first.epoch());
  } else {
    LogInfo("move", "took over KRaft's log at epoch={} offset={}", first.source().epoch(),
            first.source().offset());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<const MetadataImage>> SwitchStorage::LoadImage(
    const v1::FirstState& first) const {
  backup::BackupLoader loader;
  {
    KVORUM_ASSIGN_OR_RETURN(const std::string bytes, directory().ReadWholeFile(first.backup()));
    KVORUM_RETURN_IF_ERROR(loader.Add(bytes));
  }
  KVORUM_ASSIGN_OR_RETURN(const backup::Backup loaded, loader.Finish());
  return first.restore_time_s() == 0
             ? kafka::TakenOverImage(*loaded.image, first)
             : RestoredImage(loaded.image, RestoredBrokers::kHeldBack, first.restore_time_s());
}

absl::Status SwitchStorage::InstallVoter(const v1::FirstState& first) const {
  KVORUM_ASSIGN_OR_RETURN(const auto image, LoadImage(first));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<InitialVoter> voters, InitialVotersOf(first));
  return InstallFirstState(config_, parts_.cluster_id, first.generation(), voters, image).status();
}

absl::Status SwitchStorage::InstallObserver(const v1::FirstState& first) const {
  v1::JoinRequest request;
  request.set_cluster_id(parts_.cluster_id);
  request.set_generation(first.generation());
  for (const v1::KafkaVoter& voter : first.voters()) {
    v1::Endpoint& endpoint = *request.add_controllers();
    endpoint.set_host(voter.host());
    endpoint.set_port(voter.port());
  }
  KVORUM_RETURN_IF_ERROR(CreateDataDirectory(config_.data_dir));
  const ReplicaKey self{NodeId(config_.node_id.value_or(-1)), *Uuid::Parse(RandomId())};
  return FormatToFollow(config_, self, request).status();
}

absl::Status SwitchStorage::GiveToKraft(const v1::HandBackSnapshot& snapshot) {
  return directory().GiveToKraft(snapshot);
}

absl::Status SwitchStorage::SetDataAside() { return directory().SetAside(config_.data_dir); }

absl::Status SwitchStorage::ResetKraftLog(const std::string& first_snapshot) {
  LogInfo("move", "moving the outdated KRaft log aside; KRaft will fetch its leader's");
  return directory().ResetKraftLog(first_snapshot);
}

}  // namespace kvorum
