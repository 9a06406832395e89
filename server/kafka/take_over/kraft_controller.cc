#include "server/kafka/take_over/kraft_controller.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <set>
#include <utility>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/refusal_causes.h"
#include "server/base/status_macros.h"
#include "server/bootstrap/self_description.h"
#include "server/kafka/client/kraft_probe.h"
#include "server/kafka/kraft_files/kraft_format.h"
#include "server/offline/format.h"
#include "server/raft/raft_state.h"
#include "server/runtime/clock.h"

namespace kvorum {
namespace {

constexpr size_t kSwitchPartBytes = size_t{1} << 20;
constexpr Duration kSwitchStepInterval = std::chrono::milliseconds(10);
constexpr Duration kSwitchLookupLimit = std::chrono::seconds(2);
constexpr Duration kSwitchLogInterval = std::chrono::seconds(2);
// A member that has not heard from its node for this long no longer vouches for a leader.
constexpr Duration kLeaderEpochLifetime = std::chrono::seconds(1);

std::set<int32_t> NodeIdsOf(const std::vector<v1::KafkaVoter>& voters) {
  std::set<int32_t> ids;
  for (const v1::KafkaVoter& voter : voters) {
    ids.insert(voter.node_id());
  }
  return ids;
}

// Returns the snapshot with which KRaft starts from `file` with the voters of its leader. It is
// empty for a static quorum, whose file must list them.
absl::StatusOr<std::string> AdoptVoters(const kafka::ControllerFile& file,
                                        const std::vector<v1::KafkaVoter>& voters) {
  if (!voters.empty() && !voters.front().directory_id().empty()) {
    return kafka::EncodeVotersSnapshot(voters, file.listeners.front().name, ReadClock().wall_ms);
  }
  if (NodeIdsOf(voters) != NodeIdsOf(file.static_voters)) {
    return InvalidRequest(WithCause(
        RefusalCause::kOtherVoters,
        fmt::format(
            "KRaft's leader has the voters {}, but controller.quorum.voters in {} has {}, so this "
            "controller could form another quorum. Copy that property from the leader's file",
            NodeIdsOf(voters), file.path, NodeIdsOf(file.static_voters))));
  }
  return std::string();
}

}  // namespace

KraftController::KraftController(const kafka::ControllerFile& file, OwnDirectory own,
                                 std::unique_ptr<KraftAdmission> admission)
    : file_(file),
      config_(file.settings.config),
      security_(admission->security()),
      founding_obstacle_(own.imported.founding_obstacle),
      storage_(config_, {.directory = std::move(own.files),
                         .cluster_id = own.start.status.cluster_id(),
                         .own_import = own.start.status.state().has_decided()
                                           ? std::string()
                                           : std::move(own.imported.backup),
                         .security = security_}),
      agreement_(std::move(own.start),
                 {.random = &RandomSeed, .clock_epoch = raft::ClockEpoch(ReadClock()).value() + 1},
                 storage_),
      peers_(security_),
      admission_(std::move(admission)) {
  Publish("this controller is starting");
}

std::vector<HostPort> KraftController::OtherAddresses() const {
  const v1::MoveStatus& own = agreement_.status();
  std::vector<HostPort> addresses;
  const auto add = [&](const HostPort& address) {
    if (address != file_.listeners.front().advertised &&
        std::find(addresses.begin(), addresses.end(), address) == addresses.end()) {
      addresses.push_back(address);
    }
  };
  for (const auto* voters : {&members_, &own.voters(), &own.state().accepted().voters(),
                             &own.state().decided().voters(), &own.state().hand_back().voters()}) {
    for (const v1::KafkaVoter& voter : *voters) {
      if (voter.node_id() != own.node_id()) {
        add({voter.host(), static_cast<uint16_t>(voter.port())});
      }
    }
  }
  std::for_each(config_.quorum_bootstrap_servers.begin(), config_.quorum_bootstrap_servers.end(),
                add);
  return addresses;
}

absl::Status KraftController::CheckMayWait() const {
  if (agreement_.is_disabled() || agreement_.status().kraft_end().offset() > 0) {
    return absl::OkStatus();
  }
  std::vector<std::pair<HostPort, std::future<bool>>> answers;
  for (const HostPort& address : OtherAddresses()) {
    answers.emplace_back(address, std::async(kafka::RunsKraft, address, security_->settings().own));
  }
  std::vector<std::string> kraft;
  std::vector<std::string> others;
  for (auto& [address, runs_kraft] : answers) {
    (runs_kraft.get() ? kraft : others).push_back(address.ToString());
  }
  if (kraft.empty()) {
    return absl::OkStatus();
  }
  // KRaft here would give the remaining KRaft controllers a majority on their outdated logs. One of
  // them can still call itself the leader, so only a position beyond the switch counts (rule 7).
  const std::optional<kafka::SwitchPosition> switched = FindMemberPeer();
  if (switched.has_value()) {
    const absl::StatusOr<kafka::KraftLeader> leader = FindKraftLeader();
    if (!leader.ok() || kafka::SwitchPosition{leader->epoch, leader->high_watermark} <= *switched) {
      LogWarning("move", "the cluster has moved to Kvorum; switch the controller at {} too",
                 fmt::join(kraft, " and "));
      return absl::OkStatus();
    }
  }
  const std::string caution =
      switched.has_value() || others.empty()
          ? ""
          : fmt::format(
                "If {} has completed the switch to Kvorum, start it, and then this "
                "controller. Otherwise: ",
                fmt::join(others, " or "));
  return RefusalError(
      RefusalCause::kEmptyBesideKraft,
      fmt::format(
          "{} has no metadata log, but KRaft runs at {}, and Kvorum cannot fetch from "
          "KRaft. {}Do not restart another controller. Make sure that the directory is on a "
          "persistent volume, and run KRaft here until it has caught up",
          file_.metadata_dir, kraft.front(), caution));
}

std::string KraftController::Announcement() const {
  return "kvorumd waiting " + ListenersText(config_, NodeId(file_.node_id));
}

std::vector<kafka::SwitchPeer> KraftController::CollectPeers(std::vector<std::string>& problems) {
  for (const HostPort& address : OtherAddresses()) {
    peers_.Watch({address.host, address.port});
  }
  const v1::MoveStatus& own = agreement_.status();
  std::vector<kafka::SwitchPeer> peers;
  for (rpc::SwitchPeers::Answer& answer : peers_.Answers()) {
    const HostPort address{answer.address.host, answer.address.port};
    if (!answer.status.ok()) {
      const bool is_silent = absl::IsUnavailable(answer.status.status()) &&
                             !security_->has_tls();  // with TLS, the message may name the cause
      problems.push_back(
          fmt::format("{} does not answer as Kvorum{}", address.ToString(),
                      is_silent ? "" : fmt::format(" ({})", MessageOf(answer.status.status()))));
    } else if (answer.status->cluster_id() != own.cluster_id()) {
      problems.push_back(fmt::format("{} belongs to another cluster", address.ToString()));
    } else if (answer.status->node_id() != own.node_id()) {
      for (const v1::KafkaVoter& voter : answer.status->voters()) {
        if (voter.node_id() != own.node_id()) {  // its log may have a newer voter set
          peers_.Watch({voter.host(), static_cast<uint16_t>(voter.port())});
        }
      }
      if (answer.status->leader_epoch() > 0) {
        members_ = answer.status->members();
      } else if (answer.status->has_leader_epoch() && answer.status->state().has_decided()) {
        problems.push_back(
            fmt::format("{} belongs to a cluster that has no leader; if a majority of its disks is "
                        "lost and no voter is left to switch, see `kvorumd recover`",
                        address.ToString()));
      } else if (answer.status->kraft_end().offset() == 0 && own.kraft_end().offset() > 0) {
        problems.push_back(fmt::format("{} has no metadata log", address.ToString()));
      }
      peers.push_back({address, *std::move(answer.status)});
    }
  }
  return peers;
}

std::string KraftController::DescribeWait(const std::vector<kafka::SwitchPeer>& peers) const {
  const v1::MoveStatus& own = agreement_.status();
  if (awaits_recovery_) {
    return "waiting for `kvorumctl kafka recover` or a restore to finish; a restart abandons it";
  }
  if (agreement_.is_idle() && agreement_.is_disabled()) {
    return "the cluster is being handed back to KRaft, and this controller waits until a majority "
           "has stored the snapshot";
  }
  if (agreement_.is_idle()) {
    return enabling_variable_.empty()
               ? "the cluster was handed back; restart this controller with kafka-server-start.sh"
               : fmt::format("the cluster was handed back; unset {}, and restart this controller",
                             enabling_variable_);
  }
  const int count = own.voters_size();
  if (own.kraft_end().offset() > 0) {
    return fmt::format(
        "waiting to take over from KRaft, which needs {} of its {} voters; this controller reaches "
        "{} more. {}",
        count / 2 + 1, count, peers.size(),
        agreement_.is_disabled() ? "KRaft cannot start from this directory"
                                 : "KRaft can still start from this directory");
  }
  if (count > 0 && !founding_obstacle_.empty()) {
    return "waiting to join a cluster. " + founding_obstacle_;
  }
  return count == 0 ? "waiting to join a cluster at controller.quorum.bootstrap.servers"
                    : fmt::format(
                          "waiting to join a cluster, or for all {} voters to found one; this "
                          "controller reaches {} more",
                          count, peers.size());
}

void KraftController::Publish(const std::string& advice, int32_t leader_epoch) {
  const MutexLock lock(mutex_);
  published_ = {.status = agreement_.status(),
                .time = ReadSteadyTime(),
                .advice = advice,
                .member = member_,
                .permission = agreement_.MayRecover() ? permission_ : RecoveryPermission::kRefused,
                .is_handed_back = agreement_.is_idle() && !agreement_.is_disabled()};
  *published_.status.mutable_members() = members_;
  published_.status.set_leader_epoch(leader_epoch);
  published_.status.set_is_used(usage_ == ClusterUsage::kUsed);
}

KraftController::Published KraftController::published() const {
  const MutexLock lock(mutex_);
  return published_;
}

absl::StatusOr<Duration> KraftController::Step() {
  has_ended_ = false;
  if (MustYieldToKraft()) {
    return RefusalError(
        RefusalCause::kKraftLeads,
        "KRaft leads this cluster again, so this controller exits; start it again to run KRaft");
  }
  admission_->Poll();
  peers_.SetPace(rpc::SwitchPeers::Pace::kFast);
  std::vector<std::string> problems;
  std::vector<kafka::SwitchPeer> peers = CollectPeers(problems);
  // A sole voter needs answers from the bootstrap servers before it founds a cluster.
  if (agreement_.status().kraft_end().offset() == 0 && !agreement_.is_disabled() &&
      !peers_.HasAskedAll()) {
    return kSwitchStepInterval;
  }
  if (!agreement_.is_member()) {
    permission_ = RecoveryPermission::kAllowed;
  }
  if (const absl::Status status = awaits_recovery_ ? absl::OkStatus() : agreement_.Step(peers);
      !status.ok()) {
    problems.insert(problems.begin(), MessageOf(status));
  }
  problems.insert(problems.begin(), DescribeWait(peers));
  const std::string advice = fmt::format("{}", fmt::join(problems, ". "));
  Publish(advice);
  if (const TimePoint now = ReadSteadyTime();
      advice != logged_ && now >= next_log_ && is_waiting()) {
    next_log_ = now + kSwitchLogInterval;
    logged_ = advice;
    LogWarning("move", "{}", advice);
  }
  return kSwitchStepInterval;
}

absl::Status KraftController::Accept(const SuppliedState& state) {
  awaits_recovery_ = true;
  if (state.request.origin().only_surveys()) {
    return absl::OkStatus();
  }
  KVORUM_ASSIGN_OR_RETURN(const v1::FirstState first, StoreRecovery(state, storage_.directory()));
  KVORUM_RETURN_IF_ERROR(agreement_.Recover(first));
  awaits_recovery_ = false;
  // An open data directory is replaced by OnStorageClosed, or by the next start.
  absl::Status status = member_.has_value() ? absl::OkStatus() : agreement_.FinishInterruptedWork();
  Publish("this controller is starting");
  return status;
}

std::optional<kafka::SwitchPosition> KraftController::FindMemberPeer() const {
  for (const HostPort& address : OtherAddresses()) {
    const SocketAddresses found = ResolveWithin(address.host, address.port, kSwitchLookupLimit);
    const auto peer = rpc::AskForMoveStatus({address.host, address.port}, found, *security_);
    if (peer.ok() && peer->cluster_id() == agreement_.status().cluster_id() &&
        peer->state().has_decided()) {
      const v1::FirstState& first = peer->state().decided();
      return kafka::SwitchPosition{first.epoch(), first.source().offset() + 1};
    }
  }
  return std::nullopt;
}

absl::StatusOr<kafka::KraftLeader> KraftController::FindKraftLeader() const {
  return kafka::FindKraftLeader(OtherAddresses(), agreement_.status().cluster_id(),
                                security_->settings().own);
}

absl::Status KraftController::Release() {
  const absl::StatusOr<kafka::KraftLeader> leader = FindKraftLeader();
  if (!leader.ok()) {
    return RefusalError(RefusalCause::kReleaseUnsafe,
                        fmt::format("no KRaft leader proves that this directory may return to "
                                    "KRaft ({}). Unless KRaft has a "
                                    "majority, start this controller with `kvorumd kafka start`",
                                    MessageOf(leader.status())));
  }
  const kafka::SwitchPosition proof{leader->epoch, leader->high_watermark};
  KVORUM_RETURN_IF_ERROR(agreement_.CheckRelease(proof));
  KVORUM_ASSIGN_OR_RETURN(const std::string first_snapshot, AdoptVoters(file_, leader->voters));
  KVORUM_RETURN_IF_ERROR(storage_.directory().RaiseKraftEpoch(leader->epoch, leader->node_id));
  return agreement_.Release(proof, first_snapshot);
}

void KraftController::ExitWhenKraftLeads() {
  kraft_watch_.emplace(agreement_.status().cluster_id(), security_->settings().own);
}

bool KraftController::MustYieldToKraft() {
  const std::optional<kafka::KraftLeader> leader =
      kraft_watch_.has_value() ? kraft_watch_->Poll(OtherAddresses()) : std::nullopt;
  return leader.has_value() &&
         agreement_.CheckRelease({leader->epoch, leader->high_watermark}).ok();
}

v1::DescribeNodeResponse KraftController::Describe() const {
  const Published own = published();
  const std::string& directory_id = own.status.directory_id();
  v1::DescribeNodeResponse description =
      own.member.has_value()
          ? DescribeMember(config_, *own.member)
          : DescribeSelf(config_,
                         {NodeId(file_.node_id), Uuid::FromBytes(directory_id).value_or(Uuid())});
  description.set_advice(own.advice);
  if (own.status.voters().empty() || !own.status.voters(0).directory_id().empty()) {
    description.mutable_self()->set_kafka_directory_id(directory_id);
  }
  v1::KraftDirectoryState& directory = *description.mutable_kraft_directory();
  directory.set_path(file_.metadata_dir);
  directory.set_directory_id(directory_id);
  directory.set_is_handed_back(own.is_handed_back);
  directory.set_accepts_recovery(own.permission != RecoveryPermission::kRefused);
  return description;
}

absl::StatusOr<FirstStateSource::Verdict> KraftController::Check(const SuppliedState& state) const {
  const Published own = published();
  return CheckRecovery(state, file_, own.status, own.permission);
}

absl::StatusOr<v1::DescribeMoveResponse> KraftController::DescribeMove(
    const v1::DescribeMoveRequest& request) const {
  v1::DescribeMoveResponse response;
  if (!request.digest().empty()) {
    KVORUM_ASSIGN_OR_RETURN(
        *response.mutable_data(),
        storage_.directory().ReadFile(request.digest(), request.offset(), kSwitchPartBytes));
    return response;
  }
  const Published own = published();
  *response.mutable_status() = own.status;
  if (ReadSteadyTime() > own.time + kLeaderEpochLifetime) {
    response.mutable_status()->set_leader_epoch(0);
  }
  return response;
}

absl::Status KraftController::Refusal() const {
  return MakeError(ErrorReason::CLUSTER_NOT_INITIALIZED, published().advice);
}

}  // namespace kvorum
