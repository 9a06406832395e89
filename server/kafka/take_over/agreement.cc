#include "server/kafka/take_over/agreement.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/common/text/value_parser.h"
#include "server/base/refusal_causes.h"
#include "server/base/status_macros.h"
#include "server/metadata/restored_image.h"

namespace kvorum::kafka {
namespace {

SwitchPosition KraftEndOf(const v1::MoveStatus& status) {
  return SwitchPosition::Of(status.kraft_end());
}

// A first state counts as the record that follows the imported log.
SwitchPosition PositionIn(int32_t epoch, const v1::FirstState& first) {
  return {epoch, first.source().offset() + 1};
}

// Returns the position by which elections compare a controller.
SwitchPosition RankOf(const v1::MoveStatus& status) {
  const v1::MoveState& state = status.state();
  return state.has_accepted() ? PositionIn(state.accepted_epoch(), state.accepted())
                              : KraftEndOf(status);
}

bool IsNewCluster(const v1::FirstState& first) { return first.source().offset() == 0; }

bool HasIdentity(const v1::MoveStatus& status, const v1::KafkaVoter& voter) {
  return status.node_id() == voter.node_id() &&
         (voter.directory_id().empty() || voter.directory_id() == status.directory_id());
}

template <typename Voters>
bool IsAmong(const v1::MoveStatus& status, const Voters& voters) {
  return std::any_of(voters.begin(), voters.end(),
                     [&status](const v1::KafkaVoter& voter) { return HasIdentity(status, voter); });
}

// An empty directory may be a replaced disk, so it takes part only in founding a cluster. A
// directory with a log takes part only in a take-over.
bool IsInSameElection(const v1::MoveStatus& a, const v1::MoveStatus& b) {
  return !b.state().has_decided() && (a.kraft_end().offset() == 0) == (b.kraft_end().offset() == 0);
}

template <typename Predicate>
const SwitchPeer* FindPeer(const std::vector<SwitchPeer>& peers, const Predicate& predicate) {
  const auto found = std::find_if(peers.begin(), peers.end(),
                                  [&](const SwitchPeer& peer) { return predicate(peer.status); });
  return found == peers.end() ? nullptr : &*found;
}

}  // namespace

v1::Position SwitchPosition::ToProto() const {
  v1::Position position;
  position.set_epoch(epoch);
  position.set_offset(offset);
  return position;
}

SwitchAgreement::SwitchAgreement(Start start, Inputs inputs, SwitchEffects& effects)
    : inputs_(std::move(inputs)),
      effects_(effects),
      can_import_(start.status.can_stand()),
      self_(std::move(start.status)),
      kraft_epoch_(start.kraft_epoch),
      marker_(start.marker),
      has_data_(start.has_data) {
  self_.set_can_stand(false);
}

bool SwitchAgreement::is_idle() const {
  return state().has_hand_back() && !state().has_accepted() && !state().has_decided() &&
         KraftEndOf(self_) <= SwitchPosition::Of(state().hand_back().position());
}

const SwitchAgreement::Voters& SwitchAgreement::voters() const {
  return state().has_accepted() ? state().accepted().voters() : self_.voters();
}

// Elections below KRaft's epoch belong to an earlier take-over.
int32_t SwitchAgreement::MinEpoch() const {
  return std::max(state().promised_epoch(), kraft_epoch_);
}

bool SwitchAgreement::HasQuorum(const Voters& voters, bool needs_all, const Peers& peers,
                                const std::function<bool(const v1::MoveStatus&)>& supports) const {
  const auto is_supporter = [&](const v1::KafkaVoter& voter) {
    if (voter.node_id() == self_.node_id()) {
      return HasIdentity(self_, voter) && supports(self_);
    }
    // Brokers often have a voter's permissions, so only the voter's own address counts.
    return std::any_of(peers.begin(), peers.end(), [&](const SwitchPeer& peer) {
      return IsSameWord(peer.address.host, voter.host()) && peer.address.port == voter.port() &&
             HasIdentity(peer.status, voter) && supports(peer.status);
    });
  };
  const auto count = std::count_if(voters.begin(), voters.end(), is_supporter);
  return needs_all ? count > 0 && count == voters.size() : 2 * count > voters.size();
}

absl::Status SwitchAgreement::Save(v1::MoveState next) {
  KVORUM_RETURN_IF_ERROR(effects_.SaveState(next));
  *self_.mutable_state() = std::move(next);
  return absl::OkStatus();
}

absl::Status SwitchAgreement::Mark(SwitchPosition position) {
  if (!marker_.has_value() || position > *marker_) {
    KVORUM_RETURN_IF_ERROR(effects_.WriteMarker(position));
    marker_ = position;
  }
  return absl::OkStatus();
}

absl::Status SwitchAgreement::Enable(v1::MoveState next) {
  self_.clear_candidacy();
  KVORUM_RETURN_IF_ERROR(Save(std::move(next)));
  KVORUM_RETURN_IF_ERROR(effects_.SetDataAside());
  has_data_ = false;
  KVORUM_RETURN_IF_ERROR(effects_.RemoveMarker());
  marker_.reset();
  return absl::OkStatus();
}

absl::Status SwitchAgreement::FinishInterruptedWork() {
  if (is_idle() && KraftEndOf(self_) < SwitchPosition::Of(state().hand_back().position())) {
    KVORUM_RETURN_IF_ERROR(effects_.GiveToKraft(state().hand_back()));
    *self_.mutable_kraft_end() = state().hand_back().position();
    *self_.mutable_voters() = state().hand_back().voters();
    kraft_epoch_ = std::max(kraft_epoch_, self_.kraft_end().epoch());
  }
  if (!state().has_decided()) {
    KVORUM_RETURN_IF_ERROR(has_data_ ? effects_.SetDataAside() : absl::OkStatus());
    has_data_ = false;
    return absl::OkStatus();
  }
  KVORUM_RETURN_IF_ERROR(Mark(PositionIn(state().decided().epoch(), state().decided())));
  v1::MoveState next = state();
  if (state().is_installed() && !has_data_) {
    // The lost data directory may have voted.
    next.set_is_installed(false);
    next.set_is_voter(false);
    KVORUM_RETURN_IF_ERROR(Save(next));
  }
  if (!state().is_installed()) {
    KVORUM_RETURN_IF_ERROR(effects_.Install(state().decided(), state().is_voter()));
    has_data_ = true;
    next.set_is_installed(true);
    return Save(std::move(next));
  }
  return absl::OkStatus();
}

bool SwitchAgreement::IsOriginalOf(const v1::FirstState& first) const {
  if (first.epoch() < kraft_epoch_ || first.is_supplied()) {
    return false;
  }
  // KRaft reaches a later epoch than a first state only through a hand-back. An unused cluster
  // may instead have been founded on the new disk of a controller that has voted.
  if (state().has_decided()) {
    return !is_disposable_ && first.source().epoch() > state().decided().epoch();
  }
  // A directory that was formatted after the switch may replace one that has voted in it.
  return is_empty() ? state().accepted().generation() == first.generation() : !IsNewCluster(first);
}

const SwitchPeer* SwitchAgreement::FindDecided(const Peers& peers) const {
  return FindPeer(peers, [this](const v1::MoveStatus& peer) {
    const v1::FirstState& first = peer.state().decided();
    if (!peer.state().has_decided() || first.generation() == state().decided().generation()) {
      return false;
    }
    if (IsOriginalOf(first)) {
      return true;
    }
    // Without a leader, the peer may have missed a hand-back or a recovery. A KRaft log may contain
    // the peer's epochs, because older releases served KRaft like a broker, but no later one.
    const int32_t own_epoch = self_.kraft_end().epoch();
    return peer.leader_epoch() > 0 && own_epoch <= peer.leader_epoch() &&
           (state().has_decided()
                ? is_disposable_
                : is_empty() || !IsNewCluster(first) || own_epoch >= first.epoch());
  });
}

const SwitchPeer* SwitchAgreement::FindSnapshot(const Peers& peers) const {
  const SwitchPosition own = state().has_decided()
                                 ? PositionIn(state().decided().epoch(), state().decided())
                                 : RankOf(self_);
  return FindPeer(peers, [&](const v1::MoveStatus& peer) {
    return is_disabled() && SwitchPosition::Of(peer.state().hand_back().position()) > own;
  });
}

const SwitchPeer* SwitchAgreement::FindAccepted(const Peers& peers) const {
  return FindPeer(peers, [this](const v1::MoveStatus& peer) {
    const int32_t epoch = peer.state().accepted_epoch();
    return peer.state().has_accepted() && IsInSameElection(self_, peer) && epoch >= MinEpoch() &&
           epoch > state().accepted_epoch() && IsAmong(self_, peer.state().accepted().voters());
  });
}

const SwitchPeer* SwitchAgreement::FindCandidate(const Peers& peers) const {
  return FindPeer(peers, [this](const v1::MoveStatus& peer) {
    return peer.has_candidacy() && IsInSameElection(self_, peer) &&
           peer.candidacy().epoch() > MinEpoch() &&
           SwitchPosition::Of(peer.candidacy().rank()) >= RankOf(self_) &&
           IsAmong(self_,
                   peer.state().has_accepted() ? peer.state().accepted().voters() : peer.voters());
  });
}

bool SwitchAgreement::IsDecided(const Peers& peers) const {
  const v1::FirstState& first = state().accepted();
  return state().has_accepted() &&
         HasQuorum(first.voters(), IsNewCluster(first), peers, [&](const v1::MoveStatus& peer) {
           return peer.state().accepted_epoch() == state().accepted_epoch() &&
                  peer.state().accepted().generation() == first.generation();
         });
}

bool SwitchAgreement::MayEnable(const Peers& peers) const {
  const SwitchPosition snapshot = SwitchPosition::Of(state().hand_back().position());
  return is_idle() && marker_.has_value() && snapshot > *marker_ &&
         HasQuorum(state().hand_back().voters(), /*needs_all=*/false, peers,
                   [&](const v1::MoveStatus& peer) { return KraftEndOf(peer) >= snapshot; });
}

bool SwitchAgreement::HasWon(const Peers& peers) const {
  const v1::MoveStatus::Candidacy& candidacy = self_.candidacy();
  return self_.has_candidacy() && state().accepted_epoch() < candidacy.epoch() &&
         HasQuorum(
             voters(), is_empty(), peers,
             [&](const v1::MoveStatus& peer) {
               return peer.state().promised_epoch() == candidacy.epoch() &&
                      peer.state().voted_for() == candidacy.token();
             });
}

// The pre-vote. It keeps a controller that waits alone from disabling its directory.
bool SwitchAgreement::MayStand(const Peers& peers) const {
  const auto reaches_us = [this](const v1::MoveStatus& peer) {
    const auto& ids = peer.reachable_ids();
    return peer.node_id() == self_.node_id() ||
           std::find(ids.begin(), ids.end(), self_.node_id()) != ids.end();
  };
  const auto forbids = [&](const v1::MoveStatus& peer) {
    if (!IsInSameElection(self_, peer)) {
      return is_empty();  // lost volumes must not outvote one that has data
    }
    const bool is_better =
        std::pair(RankOf(peer), -peer.node_id()) > std::pair(RankOf(self_), -self_.node_id());
    const bool has_our_support = peer.candidacy().epoch() == state().promised_epoch();
    return (peer.can_stand() && is_better && !self_.has_candidacy()) ||
           (peer.has_candidacy() && has_our_support && RankOf(peer) >= RankOf(self_) &&
            (is_better || !self_.has_candidacy()));
  };
  // A candidate stands again only if a peer can no longer support its epoch.
  const auto is_lost = [this](const v1::MoveStatus& peer) {
    const v1::MoveState& theirs = peer.state();
    const int32_t epoch = self_.candidacy().epoch();
    return IsInSameElection(self_, peer) &&
           (theirs.promised_epoch() > epoch ||
            (theirs.promised_epoch() == epoch && state().accepted_epoch() < epoch &&
             theirs.voted_for() != self_.candidacy().token()));
  };
  return self_.can_stand() && FindPeer(peers, forbids) == nullptr &&
         (!self_.has_candidacy() || FindPeer(peers, is_lost) != nullptr) &&
         HasQuorum(voters(), is_empty(), peers, [&](const v1::MoveStatus& peer) {
           return IsInSameElection(self_, peer) && RankOf(peer) <= RankOf(self_) &&
                  reaches_us(peer);
         });
}

absl::Status SwitchAgreement::Stand(const Peers& peers) {
  int64_t epoch =
      is_empty() ? inputs_.clock_epoch : int64_t{self_.kraft_end().epoch()} + kEpochsSkipped;
  epoch = std::max(epoch, int64_t{state().promised_epoch()} + 1);
  for (const SwitchPeer& peer : peers) {
    if (IsInSameElection(self_, peer.status)) {
      epoch = std::max(epoch, int64_t{peer.status.state().promised_epoch()} + 1);
    }
  }
  if (epoch > INT32_MAX - 2 * kEpochsSkipped) {
    return absl::FailedPreconditionError(
        "the log's epochs are used up by earlier moves and restores");
  }
  v1::MoveStatus::Candidacy candidacy;
  candidacy.set_epoch(static_cast<int32_t>(epoch));
  candidacy.set_token(inputs_.random() | 1);
  *candidacy.mutable_rank() = RankOf(self_).ToProto();
  *candidacy.mutable_marker() =
      state().has_accepted() ? PositionIn(state().accepted().epoch(), state().accepted()).ToProto()
                             : self_.kraft_end();
  KVORUM_RETURN_IF_ERROR(Vote(candidacy));
  *self_.mutable_candidacy() = std::move(candidacy);
  return absl::OkStatus();
}

absl::Status SwitchAgreement::Vote(const v1::MoveStatus::Candidacy& candidacy) {
  self_.clear_candidacy();
  KVORUM_RETURN_IF_ERROR(Mark(SwitchPosition::Of(candidacy.marker())));
  v1::MoveState next = state();
  next.set_promised_epoch(candidacy.epoch());
  next.set_voted_for(candidacy.token());
  return Save(std::move(next));
}

absl::Status SwitchAgreement::Propose() {
  v1::FirstState first = state().accepted();
  if (!state().has_accepted()) {
    first.set_epoch(self_.candidacy().epoch());
    first.set_generation(inputs_.random() | 1);
    first.set_enforces_admission(true);
    *first.mutable_source() = self_.kraft_end();
    *first.mutable_voters() = self_.voters();
    KVORUM_ASSIGN_OR_RETURN(*first.mutable_backup(), effects_.StoreImport());
  }
  return Accept(self_.candidacy().epoch(), first);
}

absl::Status SwitchAgreement::Accept(int32_t epoch, const v1::FirstState& first) {
  if (epoch != self_.candidacy().epoch()) {
    self_.clear_candidacy();
  }
  KVORUM_RETURN_IF_ERROR(Mark(PositionIn(first.epoch(), first)));
  v1::MoveState next = state();
  if (epoch > next.promised_epoch()) {
    next.set_promised_epoch(epoch);
    next.clear_voted_for();
  }
  next.set_accepted_epoch(epoch);
  *next.mutable_accepted() = first;
  return Save(std::move(next));
}

absl::Status SwitchAgreement::Decide(const v1::FirstState& first) {
  const bool has_accepted =
      !state().has_decided() && state().accepted().generation() == first.generation();
  return Adopt(first, (has_accepted || IsOriginalOf(first)) && IsAmong(self_, first.voters()));
}

absl::Status SwitchAgreement::Adopt(const v1::FirstState& first, bool is_voter) {
  KVORUM_RETURN_IF_ERROR(SaveDecision(first, is_voter));
  return FinishInterruptedWork();
}

absl::Status SwitchAgreement::SaveDecision(const v1::FirstState& first, bool is_voter) {
  self_.clear_candidacy();
  v1::MoveState next = state();
  // The marker of a discarded cluster protects no record, and may be beyond any later hand-back.
  if (std::exchange(is_disposable_, false) && is_empty()) {
    KVORUM_RETURN_IF_ERROR(effects_.WriteMarker(PositionIn(first.epoch(), first)));
    marker_ = PositionIn(first.epoch(), first);
    next.Clear();
  }
  KVORUM_RETURN_IF_ERROR(Mark(PositionIn(first.epoch(), first)));
  *next.mutable_decided() = first;
  next.set_is_voter(is_voter);
  next.set_is_installed(false);
  next.clear_hand_back();
  next.clear_listener_name();
  next.clear_claims_vote();
  return Save(std::move(next));
}

absl::Status SwitchAgreement::Elect(const Peers& peers) {
  if (IsDecided(peers)) {
    return Decide(state().accepted());
  }
  if (const SwitchPeer* peer = FindAccepted(peers)) {
    const v1::MoveState& theirs = peer->status.state();
    KVORUM_RETURN_IF_ERROR(effects_.Download(*peer, theirs.accepted().backup()));
    return Accept(theirs.accepted_epoch(), theirs.accepted());
  }
  if (HasWon(peers)) {
    return Propose();
  }
  if (const SwitchPeer* peer = FindCandidate(peers)) {
    return Vote(peer->status.candidacy());
  }
  return MayStand(peers) ? Stand(peers) : absl::OkStatus();
}

absl::Status SwitchAgreement::Step(const Peers& peers) {
  KVORUM_RETURN_IF_ERROR(FinishInterruptedWork());
  self_.clear_reachable_ids();
  for (const SwitchPeer& peer : peers) {
    self_.add_reachable_ids(peer.status.node_id());
  }
  self_.set_can_stand(!state().has_decided() && !is_idle() && IsAmong(self_, voters()) &&
                      (can_import_ || state().has_accepted()));
  if (const SwitchPeer* peer = FindSnapshot(peers)) {
    KVORUM_RETURN_IF_ERROR(effects_.Download(*peer, peer->status.state().hand_back().file()));
    return HandBack(peer->status.state().hand_back());
  }
  if (const SwitchPeer* peer = FindDecided(peers)) {
    KVORUM_RETURN_IF_ERROR(effects_.Download(*peer, peer->status.state().decided().backup()));
    return Decide(peer->status.state().decided());
  }
  if (MayEnable(peers)) {
    v1::MoveState next;
    *next.mutable_hand_back() = state().hand_back();
    return Enable(std::move(next));
  }
  return state().has_decided() ? absl::OkStatus() : Elect(peers);
}

bool SwitchAgreement::HasEnded(const Peers& peers) const {
  return FindSnapshot(peers) != nullptr || FindDecided(peers) != nullptr;
}

absl::Status SwitchAgreement::HandBack(const v1::HandBackSnapshot& snapshot) {
  self_.clear_candidacy();
  self_.set_can_stand(false);
  is_disposable_ = false;
  v1::MoveState next;
  next.set_promised_epoch(state().promised_epoch());
  next.set_voted_for(state().voted_for());
  *next.mutable_hand_back() = snapshot;
  KVORUM_RETURN_IF_ERROR(Save(std::move(next)));
  return FinishInterruptedWork();
}

bool SwitchAgreement::MayRecover() const {
  return is_empty() && !state().has_hand_back() && IsNewCluster(state().decided());
}

absl::Status SwitchAgreement::Recover(const v1::FirstState& first) {
  is_disposable_ = true;
  return SaveDecision(first, /*is_voter=*/true);
}

absl::Status SwitchAgreement::SyncWithData(uint64_t generation,
                                           const std::vector<v1::KafkaVoter>& voters,
                                           const std::string& listener_name) {
  v1::MoveState next = state();
  *next.mutable_kraft_end() = self_.kraft_end();
  *next.mutable_kraft_voters() = self_.voters();
  next.set_listener_name(listener_name);
  if (v1::FirstState& first = *next.mutable_decided(); first.generation() != generation) {
    first.set_generation(generation);
    first.set_is_supplied(true);
    first.mutable_voters()->Assign(voters.begin(), voters.end());
  }
  return next.SerializeAsString() == state().SerializeAsString() ? absl::OkStatus()
                                                                 : Save(std::move(next));
}

absl::Status SwitchAgreement::SetInheritsVote(bool claims_vote) {
  v1::MoveState next = state();
  next.set_claims_vote(claims_vote);
  return claims_vote == state().claims_vote() ? absl::OkStatus() : Save(std::move(next));
}

absl::Status SwitchAgreement::CheckRelease(SwitchPosition proof) const {
  if (marker_.has_value() && proof <= *marker_) {
    return RefusalError(RefusalCause::kReleaseUnsafe,
                        fmt::format("KRaft has committed offset {} of epoch {}, but this "
                                    "controller has supported offset {} of "
                                    "epoch {}, so Kvorum may have later records",
                                    proof.offset, proof.epoch, marker_->offset, marker_->epoch));
  }
  return absl::OkStatus();
}

absl::Status SwitchAgreement::Release(SwitchPosition proof, const std::string& first_snapshot) {
  KVORUM_RETURN_IF_ERROR(CheckRelease(proof));
  // Kvorum may have changed the voters since this log ended, and with the old ones KRaft could
  // elect it. No record is lost, because a majority without this directory has committed `proof`.
  if (state().has_decided() ||
      KraftEndOf(self_) < SwitchPosition::Of(state().hand_back().position())) {
    KVORUM_RETURN_IF_ERROR(effects_.ResetKraftLog(first_snapshot));
  }
  return Enable({});
}

}  // namespace kvorum::kafka
