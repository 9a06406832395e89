#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/move.pb.h"
#include "server/config/host_port.h"

namespace kvorum::kafka {

// The end of a log. Positions of KRaft and Kvorum are comparable, because each switch skips epochs.
struct SwitchPosition {
  int32_t epoch = 0;
  int64_t offset = 0;

  static SwitchPosition Of(const v1::Position& position) {
    return {position.epoch(), position.offset()};
  }
  v1::Position ToProto() const;

  friend auto operator<=>(const SwitchPosition&, const SwitchPosition&) = default;
};

// The status that a controller returned on a connection to `address`. It may be out of date.
struct SwitchPeer {
  HostPort address;
  v1::MoveStatus status;
};

// The effects of SwitchAgreement on one directory. Each is atomic, durable and idempotent.
class SwitchEffects {
 public:
  virtual ~SwitchEffects() = default;

  // Disables the directory for KRaft.
  virtual absl::Status WriteMarker(SwitchPosition position) = 0;
  virtual absl::Status RemoveMarker() = 0;
  virtual absl::Status SaveState(const v1::MoveState& state) = 0;
  // Stores the import of this directory's KRaft log as a file that peers can download.
  virtual absl::StatusOr<v1::MoveFile> StoreImport() = 0;
  // Does nothing if the file is stored already.
  virtual absl::Status Download(const SwitchPeer& peer, const v1::MoveFile& file) = 0;
  // Creates Kvorum's data directory, after setting aside one of another generation.
  virtual absl::Status Install(const v1::FirstState& first, bool is_voter) = 0;
  // Puts the stored file of `snapshot` into KRaft's log directory.
  virtual absl::Status GiveToKraft(const v1::HandBackSnapshot& snapshot) = 0;
  virtual absl::Status SetDataAside() = 0;
  // Replaces KRaft's log with `first_snapshot`, which may be empty. It alone is not atomic.
  virtual absl::Status ResetKraftLog(const std::string& first_snapshot) = 0;
};

// One controller's part in a take-over and a hand-back. README.md has the rules. Controllers only
// read each other's status, so any status may arrive late, twice or never. After an error, Step can
// be called again. Owned by the command that starts the controller; one thread. Deterministic.
class SwitchAgreement {
 public:
  // The contents of the directory.
  struct Start {
    // Only the identity, `kraft_end`, `voters` and `state` are set. `can_stand` is true if the log
    // imports without an obstacle.
    v1::MoveStatus status;
    int32_t kraft_epoch = 0;  // the highest in KRaft's log and its quorum-state
    std::optional<SwitchPosition> marker;
    bool has_data = false;  // Kvorum's data directory is formatted
  };
  struct Inputs {
    std::function<uint64_t()> random;
    int32_t clock_epoch = 0;  // a new cluster starts no lower
  };

  SwitchAgreement(Start start, Inputs inputs, SwitchEffects& effects);

  const v1::MoveStatus& status() const { return self_; }
  bool is_disabled() const { return marker_.has_value(); }
  // Returns true if Kvorum's data directory is ready to run.
  bool is_member() const { return state().has_decided() && state().is_installed() && has_data_; }
  // Returns true if KRaft's log ends with the snapshot of a hand-back.
  bool is_idle() const;

  // Finishes interrupted work, and then takes the next step that the status of `peers` allows.
  absl::Status Step(const std::vector<SwitchPeer>& peers);

  // Returns true if a member must stop and call Step, because its cluster was handed back.
  bool HasEnded(const std::vector<SwitchPeer>& peers) const;
  // Stores the snapshot of a committed final record. REQUIRES: its file is stored.
  absl::Status HandBack(const v1::HandBackSnapshot& snapshot);
  // Returns true if this controller has no metadata of its own, apart from a founded cluster.
  bool MayRecover() const;
  // A member whose data holds nothing of value leaves it for a working cluster of another
  // generation.
  void set_disposable(bool is_disposable) { is_disposable_ = is_disposable; }
  // Stores what a member's next start needs. The data directory owns the generation, so if a
  // recovery has changed that, it and `voters` replace those of the decided state.
  absl::Status SyncWithData(uint64_t generation, const std::vector<v1::KafkaVoter>& voters,
                            const std::string& listener_name);
  // Stores MoveState.claims_vote.
  absl::Status SetInheritsVote(bool claims_vote);
  // Makes `first` the decided state, without installing it. The operator gives the same one to
  // every voter. REQUIRES: MayRecover(), and its file is stored.
  absl::Status Recover(const v1::FirstState& first);
  // Makes the directory match the saved state. REQUIRES: the data directory is closed.
  absl::Status FinishInterruptedWork();

  // Fails unless a KRaft quorum that has committed `proof` is beyond the marker.
  absl::Status CheckRelease(SwitchPosition proof) const;
  // Enables the directory for KRaft. A member's KRaft log is replaced with `first_snapshot`.
  // REQUIRES: KRaft has committed `proof`, and the epoch in quorum-state is at least that of
  // `proof`.
  absl::Status Release(SwitchPosition proof, const std::string& first_snapshot);

 private:
  using Peers = std::vector<SwitchPeer>;
  using Voters = google::protobuf::RepeatedPtrField<v1::KafkaVoter>;

  const v1::MoveState& state() const { return self_.state(); }
  bool is_empty() const { return self_.kraft_end().offset() == 0; }
  const Voters& voters() const;
  int32_t MinEpoch() const;
  // Returns true if `supports` holds for a majority of `voters`, or for all if `needs_all`.
  bool HasQuorum(const Voters& voters, bool needs_all, const Peers& peers,
                 const std::function<bool(const v1::MoveStatus&)>& supports) const;

  absl::Status Save(v1::MoveState next);
  absl::Status Mark(SwitchPosition position);
  absl::Status Enable(v1::MoveState next);

  // Returns true if this directory has a place in `first` without asking a leader.
  bool IsOriginalOf(const v1::FirstState& first) const;
  absl::Status SaveDecision(const v1::FirstState& first, bool is_voter);
  absl::Status Adopt(const v1::FirstState& first, bool is_voter);
  const SwitchPeer* FindDecided(const Peers& peers) const;
  const SwitchPeer* FindSnapshot(const Peers& peers) const;
  const SwitchPeer* FindAccepted(const Peers& peers) const;
  const SwitchPeer* FindCandidate(const Peers& peers) const;
  bool IsDecided(const Peers& peers) const;
  bool MayEnable(const Peers& peers) const;
  bool HasWon(const Peers& peers) const;
  bool MayStand(const Peers& peers) const;

  absl::Status Elect(const Peers& peers);
  absl::Status Stand(const Peers& peers);
  absl::Status Vote(const v1::MoveStatus::Candidacy& candidacy);
  absl::Status Propose();
  absl::Status Accept(int32_t epoch, const v1::FirstState& first);
  absl::Status Decide(const v1::FirstState& first);

  const Inputs inputs_;
  SwitchEffects& effects_;
  const bool can_import_;
  v1::MoveStatus self_;
  int32_t kraft_epoch_;
  std::optional<SwitchPosition> marker_;
  bool has_data_;
  bool is_disposable_ = false;
};

}  // namespace kvorum::kafka
