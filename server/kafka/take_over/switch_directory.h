#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/move.pb.h"
#include "server/kafka/properties/kafka_text.h"
#include "server/kafka/take_over/agreement.h"

namespace kvorum::kafka {

// The files of a switch in a KRaft controller's metadata directory. README.md lists them. It holds
// Kafka's lock on the directory. All functions block. ReadFile may be called on any thread.
class SwitchDirectory {
 public:
  // Returns FailedPrecondition if KRaft or Kvorum runs in `path`.
  static absl::StatusOr<std::unique_ptr<SwitchDirectory>> Lock(const std::string& path);
  // Does not take the lock, so use the result only for reading.
  static SwitchDirectory Inspect(const std::string& path) { return {path, -1}; }
  ~SwitchDirectory();
  SwitchDirectory(const SwitchDirectory&) = delete;
  SwitchDirectory& operator=(const SwitchDirectory&) = delete;

  // Returns nullopt if the directory is enabled for KRaft.
  absl::StatusOr<std::optional<SwitchPosition>> ReadMarker() const;
  absl::Status WriteMarker(SwitchPosition position) const;
  absl::Status RemoveMarker() const;

  // Returns NotFound if no state was saved.
  absl::StatusOr<v1::MoveState> ReadState() const;
  // Returns nullopt if KRaft can start from the directory. An unreadable state counts as empty.
  std::optional<v1::MoveState> StateIfDisabled() const {
    return ReadMarker().value_or(std::nullopt).has_value()
               ? std::optional(ReadState().value_or(v1::MoveState()))
               : std::nullopt;
  }
  // Also deletes the files that `state` does not name.
  absl::Status SaveState(const v1::MoveState& state) const;

  // A copy of the listener's stored configs, which a start needs before it can reach a leader. It
  // is empty if none was saved.
  absl::StatusOr<Properties> ReadListenerConfigs() const;
  absl::Status SaveListenerConfigs(const Properties& configs) const;

  absl::StatusOr<v1::MoveFile> StoreFile(std::string_view bytes) const;
  bool HasFile(const v1::MoveFile& file) const;
  // Returns at most `limit` bytes from `offset` on.
  absl::StatusOr<std::string> ReadFile(const std::string& digest, int64_t offset,
                                       size_t limit) const;
  // Returns DataLoss if the contents do not match the digest.
  absl::StatusOr<std::string> ReadWholeFile(const v1::MoveFile& file) const;

  // Returns the epoch in KRaft's quorum-state, or 0 if there is no such file.
  absl::StatusOr<int32_t> ReadKraftEpoch() const;
  // Makes KRaft start as a follower of `leader_id`, unless it knows `epoch` or a later one.
  absl::Status RaiseKraftEpoch(int32_t epoch, int32_t leader_id) const;
  absl::Status GiveToKraft(const v1::HandBackSnapshot& snapshot) const;
  // Moves KRaft's segments and snapshots to kraft-log.old.<number>. The marker and quorum-state
  // stay. It then writes `first_snapshot` at offset 0, unless that is empty.
  absl::Status ResetKraftLog(std::string_view first_snapshot) const;

  // Renames `data_dir` to the first free name of the form <data_dir>.old.<number>, if it exists.
  absl::Status SetAside(const std::string& data_dir) const;

 private:
  SwitchDirectory(const std::string& path, int lock_fd);

  absl::Status WriteIn(const std::string& folder, const std::string& name,
                       std::string_view bytes) const;

  const std::string path_;
  const std::string log_folder_;
  const std::string move_folder_;
  const int lock_fd_;
};

}  // namespace kvorum::kafka
