#include "server/bootstrap/claim_store.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/offline/format.h"
#include "storage/datadir/birth_file.h"

namespace kvorum {
namespace {

using Place = ClaimAnswer::Place;

constexpr size_t kMaxLogged = 1000;
constexpr size_t kMaxKnownDisks = 256;

std::set<ReplicaKey> OtherVoters(const MetaProperties& properties) {
  std::set<ReplicaKey> others;
  for (const InitialVoter& voter : properties.initial_voters) {
    if (voter.key.node_id != properties.node_id) {
      others.insert(voter.key);
    }
  }
  return others;
}

v1::BirthResponse ToProto(const ClaimAnswer& answer) {
  v1::BirthResponse response;
  response.set_birth_id(answer.birth_id.ToString());
  response.set_state(ToProto(answer.state));
  response.set_came_late(answer.came_late);
  response.set_place(answer.place == Place::kYours       ? v1::BirthResponse::PLACE_YOURS
                     : answer.place == Place::kYoursLate ? v1::BirthResponse::PLACE_YOURS_LATE
                                                         : v1::BirthResponse::PLACE_ANOTHERS);
  return response;
}

std::optional<ClaimAnswer> FromProto(const v1::BirthResponse& response) {
  const std::optional<Uuid> birth_id = Uuid::Parse(response.birth_id());
  if (!birth_id.has_value() || response.state() < v1::BIRTH_STATE_UNBORN ||
      response.state() > v1::BIRTH_STATE_FORGOTTEN ||
      response.place() < v1::BirthResponse::PLACE_YOURS ||
      response.place() > v1::BirthResponse::PLACE_ANOTHERS) {
    return std::nullopt;
  }
  return ClaimAnswer{.birth_id = *birth_id,
                     .state = static_cast<ClaimState>(response.state() - 1),
                     .came_late = response.came_late(),
                     .place = static_cast<Place>(response.place() - 1)};
}

}  // namespace

v1::BirthState ToProto(ClaimState state) {
  return static_cast<v1::BirthState>(static_cast<int>(state) + 1);
}

ClaimStore::ClaimStore(std::string data_dir, const MetaProperties& properties, ClaimRecord record)
    : data_dir_(std::move(data_dir)),
      properties_(properties),
      others_(OtherVoters(properties)),
      birth_(others_, std::move(record)) {}

absl::StatusOr<std::unique_ptr<ClaimStore>> ClaimStore::Open(const std::string& data_dir,
                                                             const MetaProperties& properties) {
  KVORUM_ASSIGN_OR_RETURN(ClaimRecord record,
                          OpenClaimRecord(data_dir, properties, *Uuid::Parse(RandomId())));
  if (FormatVersionFor(record) != properties.format_version) {
    KVORUM_RETURN_IF_ERROR(MatchFormatVersion(data_dir, record));
  }
  return std::unique_ptr<ClaimStore>(new ClaimStore(data_dir, properties, std::move(record)));
}

void ClaimStore::Join(Quorum quorum) {
  MutexLock lock(mutex_);
  quorum_ = std::move(quorum);
}

// A replica that is not in the initial voter list generated its own directory id, or was first seen
// before it became a voter.
bool ClaimStore::MayBeFirst(const ReplicaKey& replica) const {
  if (others_.contains(replica)) {
    return true;
  }
  std::function<bool(const ReplicaKey&)> is_voter;
  {
    MutexLock lock(mutex_);
    if (birth_.record().disks.size() >= kMaxKnownDisks) {
      return false;
    }
    is_voter = quorum_.is_voter;
  }
  return is_voter != nullptr && !is_voter(replica);
}

absl::Status ClaimStore::Store() {
  if (!birth_.must_store()) {
    return absl::OkStatus();
  }
  KVORUM_RETURN_IF_ERROR(StoreClaimRecord(data_dir_, birth_.wanted()));
  birth_.OnStored();
  // The recorded claim may confirm this directory's identity.
  return Store();
}

absl::Status ClaimStore::CheckAsker(const v1::BirthRequest& request) const {
  if (request.cluster_id() != properties_.cluster_id ||
      request.generation() != properties_.generation) {
    return MakeError(
        ErrorReason::INCONSISTENT_CLUSTER_ID,
        fmt::format("node {} belongs to generation {:016x} of cluster {}, and node {} asks for "
                    "generation {:016x} of {}",
                    properties_.node_id, properties_.generation, properties_.cluster_id,
                    request.node_id(), request.generation(), request.cluster_id()));
  }
  if (request.node_id() < 0 || NodeId(request.node_id()) == properties_.node_id ||
      !Uuid::Parse(request.directory_id()).has_value() ||
      !Uuid::Parse(request.birth_id()).has_value()) {
    return InvalidRequest(fmt::format("\"{}\": the id of another node and two UUIDs are required",
                                      request.ShortDebugString()));
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::BirthResponse> ClaimStore::Answer(const v1::BirthRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckAsker(request));
  const ReplicaKey from{NodeId(request.node_id()), *Uuid::Parse(request.directory_id())};
  const Uuid birth_id = *Uuid::Parse(request.birth_id());
  const bool is_forgotten = request.state() == v1::BIRTH_STATE_FORGOTTEN;
  const bool may_be_first = !is_forgotten && MayBeFirst(from);
  ClaimAnswer answer;
  {
    MutexLock lock(mutex_);
    if (may_be_first) {
      birth_.OnQuestion(from, birth_id);
    }
    if (const absl::Status status = Store(); !status.ok()) {
      return absl::InternalError(
          MessageOf(status));  // not UNAVAILABLE, which would mean that this node is down
    }
    answer = birth_.AnswerTo(from, birth_id);
  }
  if (is_forgotten ||
      (answer.state == ClaimState::kConfirmed && answer.place == Place::kAnothers)) {
    TellOfForgotten(from, request.birth_id());
  }
  return ToProto(answer);
}

void ClaimStore::TellOfForgotten(const ReplicaKey& replica, const std::string& birth_id) {
  std::function<void(const ReplicaKey&)> on_forgotten;
  bool is_first = false;
  {
    MutexLock lock(mutex_);
    on_forgotten = quorum_.on_forgotten;
    is_first = logged_.size() < kMaxLogged && logged_.insert(birth_id).second;
  }
  if (on_forgotten != nullptr) {
    on_forgotten(replica);
  }
  if (is_first) {
    LogError("node",
             "node {} has an empty data directory with the identity of an earlier one ({}), so it "
             "cannot vote or count towards a majority. If the earlier directory is lost, run "
             "`kvorumctl quorum replace-disk --node-id {}`",
             replica.node_id, replica, replica.node_id);
  }
}

v1::BirthRequest ClaimStore::Question() const {
  MutexLock lock(mutex_);
  v1::BirthRequest request;
  request.set_cluster_id(properties_.cluster_id);
  request.set_generation(properties_.generation);
  request.set_node_id(properties_.node_id.value());
  request.set_directory_id(properties_.directory_id.ToString());
  request.set_birth_id(birth_.record().birth_id.ToString());
  request.set_state(ToProto(birth_.record().state));
  return request;
}

void ClaimStore::OnAnswer(const ReplicaKey& from, const v1::BirthResponse& response) {
  const std::optional<ClaimAnswer> answer = FromProto(response);
  if (!answer.has_value()) {
    return;
  }
  MutexLock lock(mutex_);
  birth_.OnAnswer(from, *answer);
  if (const absl::Status status = Store(); !status.ok()) {
    LogError("storage", "cannot store the identity claim of this data directory: {}",
             MessageOf(status));
  }
}

void ClaimStore::OnSilence(const std::set<ReplicaKey>& others) {
  MutexLock lock(mutex_);
  for (const ReplicaKey& other : others) {
    birth_.OnSilence(other);
  }
  if (const absl::Status status = Store(); !status.ok()) {
    LogError("storage", "cannot store the identity claim of this data directory: {}",
             MessageOf(status));
  }
}

ClaimState ClaimStore::state() const {
  MutexLock lock(mutex_);
  return birth_.record().state;
}

std::set<ReplicaKey> ClaimStore::awaited() const {
  MutexLock lock(mutex_);
  return birth_.awaited();
}

}  // namespace kvorum
