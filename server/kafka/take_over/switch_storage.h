#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "server/config/server_config.h"
#include "server/kafka/take_over/agreement.h"
#include "server/kafka/take_over/switch_directory.h"
#include "server/metadata/metadata_image.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

// Applies the effects of a switch to a KRaft controller's directory, and to Kvorum's data directory
// within it. Owned by KraftController; main thread. All functions block.
class SwitchStorage final : public kafka::SwitchEffects {
 public:
  struct Parts {
    std::unique_ptr<kafka::SwitchDirectory> directory;
    std::string cluster_id;
    std::string own_import;  // the backup of this directory's KRaft log; may be empty
    std::shared_ptr<rpc::Security> security;
  };
  SwitchStorage(const ServerConfig& config, Parts parts)
      : config_(config), parts_(std::move(parts)) {}

  const kafka::SwitchDirectory& directory() const { return *parts_.directory; }

  // Returns the image with which the cluster of `first` begins.
  absl::StatusOr<std::shared_ptr<const MetadataImage>> LoadImage(const v1::FirstState& first) const;
  // Stores the snapshot for KRaft. REQUIRES: `image` has the final record.
  absl::StatusOr<v1::HandBackSnapshot> Export(const std::shared_ptr<const MetadataImage>& image);

  absl::Status WriteMarker(kafka::SwitchPosition position) override;
  absl::Status RemoveMarker() override;
  absl::Status SaveState(const v1::MoveState& state) override;
  absl::StatusOr<v1::MoveFile> StoreImport() override;
  absl::Status Download(const kafka::SwitchPeer& peer, const v1::MoveFile& file) override;
  absl::Status Install(const v1::FirstState& first, bool is_voter) override;
  absl::Status GiveToKraft(const v1::HandBackSnapshot& snapshot) override;
  absl::Status SetDataAside() override;
  absl::Status ResetKraftLog(const std::string& first_snapshot) override;

 private:
  absl::Status InstallVoter(const v1::FirstState& first) const;
  absl::Status InstallObserver(const v1::FirstState& first) const;

  const ServerConfig& config_;
  Parts parts_;
};

}  // namespace kvorum
