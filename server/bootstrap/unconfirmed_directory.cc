#include "server/bootstrap/unconfirmed_directory.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <iterator>
#include <system_error>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/offline/format.h"
#include "server/runtime/clock.h"
#include "storage/datadir/waiting_identity.h"

namespace kvorum {
namespace {

constexpr Duration kAskPause = std::chrono::milliseconds(50);
// A superseded directory only announces its presence, so it can ask less often.
constexpr Duration kTellPause = std::chrono::seconds(2);
// A directory that joins confirmed voters waits this long for an unreachable one.
constexpr Duration kPeerTimeout = std::chrono::seconds(10);
// Nothing is logged at first, because voters that start together confirm each other quickly.
constexpr Duration kSilentStart = std::chrono::seconds(2);

raft::Voter ToVoter(const InitialVoter& voter) { return {voter.key, {voter.host, voter.port}}; }

std::string NodesOf(const std::set<ReplicaKey>& replicas) {
  std::vector<NodeId> nodes;
  for (const ReplicaKey& replica : replicas) {
    nodes.push_back(replica.node_id);
  }
  return fmt::format("{}", fmt::join(nodes, ", "));
}

}  // namespace

bool NeedsConfirmation(const ServerConfig& config, const MetaProperties& properties) {
  std::error_code error;
  if (config.observer || !std::filesystem::exists(LogDirectory(config.data_dir), error)) {
    return false;
  }
  const auto confirmations = ClaimStore::Open(config.data_dir, properties);
  return confirmations.ok() && (*confirmations)->state() != ClaimState::kConfirmed;
}

UnconfirmedDirectory::UnconfirmedDirectory(const ServerConfig& config,
                                           const MetaProperties& properties, Parts parts)
    : FormattedDirectory(config, properties),
      directory_(std::move(parts.directory)),
      confirmations_(std::move(parts.confirmations)),
      wake_(std::move(parts.wake)),
      waiting_since_(ReadClock().now),
      awaited_(confirmations_->awaited()),
      client_(parts.security,
              [this](const ReplicaKey& from, const absl::StatusOr<v1::BirthResponse>& answer) {
                OnAnswer(from, answer);
              }) {}

absl::StatusOr<std::unique_ptr<UnconfirmedDirectory>> UnconfirmedDirectory::Open(
    const ServerConfig& config, const MetaProperties& properties,
    std::shared_ptr<rpc::Security> security, std::function<void()> wake) {
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<DirectoryLock> directory,
                          DirectoryLock::Take(config.data_dir));
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<ClaimStore> confirmations,
                          ClaimStore::Open(config.data_dir, properties));
  return std::unique_ptr<UnconfirmedDirectory>(new UnconfirmedDirectory(
      config, properties,
      {std::move(directory), std::move(confirmations), std::move(security), std::move(wake)}));
}

UnconfirmedDirectory::~UnconfirmedDirectory() {
  client_.Stop();
  if (is_confirmed()) {
    LogInfo("node", "node={} identity confirmed by the other controllers", properties().node_id);
  }
}

absl::StatusOr<Duration> UnconfirmedDirectory::Step() {
  const v1::BirthRequest question = confirmations_->Question();
  for (const InitialVoter& voter : properties().initial_voters) {
    if (voter.key.node_id != properties().node_id) {
      client_.Ask(ToVoter(voter), question);
    }
  }
  const TimePoint now = ReadClock().now;
  const ClaimState state = confirmations_->state();
  const std::set<ReplicaKey> awaited = confirmations_->awaited();
  if (awaited != awaited_) {
    awaited_ = awaited;
    waiting_since_ = now;
  }
  if (state == ClaimState::kPending && now - waiting_since_ >= kPeerTimeout) {
    TimeOutPeers(awaited, now);
  }
  if (state == ClaimState::kSuperseded) {
    DrawNextIdentityOnce();
  }
  if (state == ClaimState::kSuperseded || now - waiting_since_ >= kSilentStart) {
    Log(state, awaited);
  }
  return state == ClaimState::kSuperseded ? kTellPause : kAskPause;
}

void UnconfirmedDirectory::TimeOutPeers(const std::set<ReplicaKey>& awaited, TimePoint now) {
  waiting_since_ = now;
  confirmations_->OnSilence(awaited);
  if (is_confirmed()) {
    LogWarning(
        "node",
        "identity confirmed without the unreachable controllers {}; one more failure stops writes",
        NodesOf(awaited));
    wake_();
  }
}

void UnconfirmedDirectory::DrawNextIdentityOnce() {
  MutexLock lock(mutex_);
  if (next_.has_value()) {
    return;
  }
  const auto next =
      DrawNextIdentity(config().data_dir, properties().node_id, *Uuid::Parse(RandomId()));
  if (next.ok()) {
    next_ = *next;
  } else {
    LogError("storage", "{}", MessageOf(next.status()));
  }
}

void UnconfirmedDirectory::OnAnswer(const ReplicaKey& from,
                                    const absl::StatusOr<v1::BirthResponse>& answer) {
  {
    MutexLock lock(mutex_);
    const absl::StatusCode code = answer.status().code();
    // These codes mean another cluster, a later generation, or a missing controller certificate.
    const bool is_refusal = code == absl::StatusCode::kFailedPrecondition ||
                            code == absl::StatusCode::kPermissionDenied ||
                            code == absl::StatusCode::kUnauthenticated;
    if (is_refusal && refusals_.insert(from).second) {
      LogWarning("node", "node {} refuses our identity: {}", from.node_id,
                 MessageOf(answer.status()));
    }
  }
  MutexLock lock(join_mutex_);
  if (answer.ok() && !joined_.has_value()) {
    confirmations_->OnAnswer(from, *answer);
    if (is_confirmed()) {
      wake_();
    }
  }
}

void UnconfirmedDirectory::Log(ClaimState state, const std::set<ReplicaKey>& awaited) {
  std::string text = Advice();
  if (logged_ == text) {
    return;
  }
  if (state == ClaimState::kSuperseded) {
    LogError("node", "{}", text);
  } else if (!awaited.empty()) {
    LogWarning("node", "{}", text);
  }
  logged_ = std::move(text);
}

std::string UnconfirmedDirectory::Advice() const {
  switch (confirmations_->state()) {
    case ClaimState::kSuperseded:
      return fmt::format(
          "node {} has an empty disk with the identity of an earlier one. The earlier votes and "
          "log are lost, so this node cannot vote or count towards a majority. Mount the "
          "earlier disk again; if it is lost, run `kvorumctl quorum replace-disk --node-id {}`",
          properties().node_id, properties().node_id);
    case ClaimState::kPending:
      return fmt::format(
          "node {} does not vote until the other controllers confirm its identity; still waiting "
          "for: {}. Start them, because a new cluster needs all its voters",
          properties().node_id, NodesOf(confirmations_->awaited()));
    case ClaimState::kConfirmed:
      break;
  }
  return "this controller is about to join the quorum; try again";
}

v1::DescribeNodeResponse UnconfirmedDirectory::Describe() const {
  const ClaimState state = confirmations_->state();
  std::optional<ReplicaKey> next;
  {
    MutexLock lock(mutex_);
    next = next_;
  }
  v1::DescribeNodeResponse response = next.has_value()
                                          ? DescribeSelf(config(), *next)
                                          : DescribeMember(config(), properties(), state);
  response.set_birth(ToProto(state));
  response.set_advice(Advice());
  return response;
}

bool UnconfirmedDirectory::is_waiting() const {
  MutexLock lock(join_mutex_);
  return !joined_.has_value() && !is_confirmed();
}

absl::StatusOr<v1::JoinResponse> UnconfirmedDirectory::Join(const v1::JoinRequest& request) {
  std::optional<ReplicaKey> next;
  {
    MutexLock lock(mutex_);
    next = next_;
  }
  if (!next.has_value()) {
    return confirmations_->state() == ClaimState::kSuperseded
               ? absl::StatusOr<v1::JoinResponse>(Refusal())
               : AnswerAsMember(Describe(), request);
  }
  MutexLock lock(join_mutex_);
  if (!joined_.has_value()) {
    KVORUM_ASSIGN_OR_RETURN(joined_, FormatForgottenToFollow(config(), *next, request));
    LogInfo("node",
            "node={} discards the identity of its lost data directory and joins as directory={}",
            joined_->node_id, joined_->directory_id);
  }
  return AnswerAsMember(DescribeMember(config(), *joined_, ClaimState::kConfirmed), request);
}

absl::StatusOr<v1::BirthResponse> UnconfirmedDirectory::Birth(const v1::BirthRequest& request) {
  MutexLock lock(join_mutex_);
  if (joined_.has_value()) {
    return Refusal();  // the directory now belongs to another replica
  }
  absl::StatusOr<v1::BirthResponse> response = confirmations_->Answer(request);
  if (is_confirmed()) {
    wake_();
  }
  return response;
}

absl::Status UnconfirmedDirectory::Refusal() const {
  // Another node may be the leader, and clients find it automatically.
  return MakeError(confirmations_->state() == ClaimState::kSuperseded
                       ? ErrorReason::NOT_CONTROLLER
                       : ErrorReason::LEADER_NOT_AVAILABLE,
                   Advice());
}

}  // namespace kvorum
