#include "server/kafka/front/fetch_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/common/text/utf8.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/kafka/view/log_view.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/kafka_features.h"
#include "server/metadata/restored_image.h"

namespace kvorum::kafka {
namespace {

constexpr Uuid kMetadataTopicId{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};
constexpr int32_t kMaxFetchWaitMs = 5'000;
constexpr int32_t kMaxFetchBytes = 1 << 20;
// A request that waits for a translation or for the send window is answered after this time, with
// little or nothing, because a broker times out after 2 seconds.
constexpr Duration kMaxQueueTime = std::chrono::milliseconds(500);
// Brokers retry a redirect at once, so one that names no leader is held for this long.
constexpr Duration kLeaderWait = std::chrono::milliseconds(50);
// A broker keeps its connections by node id. If controllers have exchanged addresses, only a closed
// connection makes it look the leader's name up again.
constexpr int kMaxIgnoredRedirects = 10;

int16_t KafkaCode(ErrorReason reason) { return GetErrorInfo(reason).kafka_code; }

size_t ResponseLimit(int32_t max_bytes) {
  return static_cast<size_t>(std::clamp(max_bytes, 1, kMaxFetchBytes));
}

// Returns the only partition of a request if it is partition 0, else null.
template <typename Request>
const typename Request::Partition* OnlyPartition(const Request& request) {
  const bool is_one = request.topics.size() == 1 && request.topics[0].partitions.size() == 1;
  return is_one && request.topics[0].partitions[0].index == 0 ? &request.topics[0].partitions[0]
                                                              : nullptr;
}

v1::BrokerPosition PositionOf(const FetchRequest& request,
                              const FetchRequest::Partition& partition) {
  constexpr size_t kMaxClusterIdBytes = 100;
  v1::BrokerPosition position;
  position.set_broker_id(request.replica.has_value() ? request.replica->id : -1);
  position.set_cluster_id(
      std::string(CutText(request.cluster_id.value_or(""), kMaxClusterIdBytes)));
  position.set_offset(partition.fetch_offset);
  position.set_epoch(partition.last_fetched_epoch);
  position.set_leader_epoch(partition.current_leader_epoch);
  return position;
}

}  // namespace

void FetchServer::OnClosed(ConnectionId connection) {
  peers_.erase(connection);
  window_.OnClosed(connection);
  FillWindow();
}

void FetchServer::OnHeartbeat(BrokerId broker, Offset applied_end) {
  if (!std::exchange(awaits_heartbeat_, false)) {
    return;
  }
  for (auto& [connection, peer] : peers_) {
    if (peer.awaits_heartbeat && peer.replica_id == broker.value()) {
      peer.applied_end = applied_end;
      Step(connection, peer);
    }
    awaits_heartbeat_ = awaits_heartbeat_ || peer.awaits_heartbeat;
  }
}

std::optional<FetchServer::Refusal> FetchServer::CheckCluster(
    const std::optional<std::string>& cluster_id, int32_t replica_id) const {
  if (state_.has_data() && cluster_id.has_value() && *cluster_id != state_.config.cluster_id) {
    return Refusal{
        KafkaCode(ErrorReason::INCONSISTENT_CLUSTER_ID),
        fmt::format(
            "broker {} has cluster id {}, but this cluster's id is {}; check its controller "
            "addresses, or format a new broker as `kvorumctl kafka broker-config` shows",
            replica_id, ShownText(*cluster_id), state_.config.cluster_id)};
  }
  if (!state_.why_closed().empty()) {
    return Refusal{.reason = std::string(state_.why_closed())};
  }
  if (NodeId(replica_id) == state_.config.node_id ||
      NodeId(replica_id) == state_.leader.leader_id ||
      state_.image.kafka.FindVoter(replica_id) != nullptr) {
    return Refusal{.reason =
                       fmt::format("broker {} has the id of a controller; give it another node.id",
                                   replica_id)};
  }
  if (state_.image.kafka.is_enabled() &&
      FindKafkaVoter(state_.image.kafka.cluster->kraft_voters(), replica_id) != nullptr &&
      state_.image.brokers->Find(BrokerId(replica_id)) == nullptr) {
    // It would lose its vote in this cluster by learning the epoch (take-over rule 9).
    return Refusal{.reason = fmt::format("controller {} still runs KRaft; switch it", replica_id)};
  }
  return std::nullopt;
}

BrokerLog FetchServer::LogOf(const Peer& peer) {
  const std::optional<Offset>& known = peer.fetch->high_watermark;
  return {BrokerId(peer.replica_id), peer.observer.directory_id, peer.fetch->position,
          known.has_value() ? std::max(*known, Offset(0)) : peer.applied_end};
}

void FetchServer::CheckHistory(Peer& peer) {
  WaitingFetch& fetch = *peer.fetch;
  // This leader has delivered the position, so the refusal of a clone does not apply to it.
  const bool is_delivered =
      fetch.position == OffsetAndEpoch{peer.delivered_end, peer.observed_epoch};
  const HistoryVerdict verdict =
      is_delivered || !state_.is_open()
          ? HistoryVerdict()
          : JudgeBrokerLog(state_.image.kafka, state_.image.end, LogOf(peer));
  const bool is_ahead = verdict.kind == HistoryVerdict::kAhead;
  fetch.is_foreign = verdict.kind == HistoryVerdict::kForeign || (is_ahead && state_.is_active());
  fetch.is_undecided = is_ahead || verdict.kind == HistoryVerdict::kAwaitsHistory;
  peer.awaits_heartbeat = verdict.kind == HistoryVerdict::kAwaitsCommitted;
  awaits_heartbeat_ = awaits_heartbeat_ || peer.awaits_heartbeat;
  // The response to a later epoch stays a redirect, because this node may be a former leader.
  if (fetch.is_foreign && !(is_ahead && fetch.epoch > state_.leader.epoch)) {
    fetch.refusal = Refusal{.reason = verdict.reason};
  }
  // Without an ancestry, only a read of the log shows whether it has the position.
  const bool is_final = state_.image.kafka.history != nullptr || fetch.position.offset == Offset(0);
  gate_.OnFetch(BrokerId(peer.replica_id), verdict.kind == HistoryVerdict::kServe && is_final &&
                                               state_.is_active() &&
                                               fetch.epoch <= state_.leader.epoch);
}

void FetchServer::ReportRefusal(const Peer& peer) {
  const WaitingFetch& fetch = *peer.fetch;
  const BrokerLog log = LogOf(peer);
  const std::string reason = fetch.refusal.has_value() ? fetch.refusal->reason
                                                       : LaterEpochMessage(log.broker, fetch.epoch);
  backend_.NoteRefused(log.broker, InvalidRequest(reason));
  if (!fetch.is_foreign) {
    return;
  }
  backend_.NoteBrokerLog(state_.leader.epoch, log);
  if (const Broker* broker = state_.image.brokers->Find(log.broker);
      broker != nullptr && IsImportedPosition(state_.image.kafka, log.end)) {
    v1::AcknowledgeMetadataRequest report;
    report.set_broker_id(peer.replica_id);
    report.set_broker_epoch(broker->epoch.value());
    report.set_applied_offset(log.end.offset.value());
    report.mutable_rejected()->set_offset(log.end.offset.value());
    report.mutable_rejected()->set_message(reason);
    backend_.Report("Fetch", std::move(report), peer.context, [](const auto& /*reply*/) {});
  }
}

LeaderAndEpoch FetchServer::CurrentLeader() const {
  return {state_.leader.leader_id->value(), state_.leader.epoch.value()};
}

std::optional<FetchServer::Redirect> FetchServer::FindRedirect(const Peer& peer,
                                                               Epoch epoch) const {
  const publish::LeaderView& leader = state_.leader;
  // A foreign broker that has learned this epoch could no longer follow its own controllers.
  const bool hides_epoch =
      epoch < leader.epoch && peer.fetch.has_value() && peer.fetch->is_undecided;
  // A broker dies if it is told of a leader without an address. The lease expires if the node loop
  // hangs, so that brokers look for the next leader.
  if (epoch > leader.epoch || hides_epoch || !state_.is_open() || !leader.leader_id.has_value() ||
      leader.leader_kafka_host.empty() || state_.freshness.is_stale(host_.now().now)) {
    // This error makes the broker try its bootstrap servers. After NOT_LEADER_OR_FOLLOWER or
    // UNKNOWN_LEADER_EPOCH, it would keep asking a former leader that is cut off from the quorum.
    ErrorReason reason = ErrorReason::BROKER_NOT_AVAILABLE;
    KVORUM_MUTANT(KafkaFormerLeaderKeepsBrokers, reason = ErrorReason::NOT_LEADER_OR_FOLLOWER);
    return Redirect{KafkaCode(reason), {-1, epoch.value()}};
  }
  if (epoch < leader.epoch) {
    return Redirect{KafkaCode(ErrorReason::FENCED_LEADER_EPOCH), CurrentLeader()};
  }
  KVORUM_MUTANT(KafkaFirstFetchServed, if (state_.is_leader()) return std::nullopt);
  // A restarted broker may know the leader's id but not its address. It learns the address only
  // from an error, and dies of a successful response.
  if (!state_.is_leader() || !peer.knows_leader) {
    return Redirect{KafkaCode(ErrorReason::NOT_LEADER_OR_FOLLOWER), CurrentLeader()};
  }
  return std::nullopt;
}

template <typename Response>
void FetchServer::AddLeaderEndpoint(const LeaderAndEpoch& leader, Response& response) const {
  if (leader.leader_id >= 0) {
    response.node_endpoints = {{.node_id = leader.leader_id,
                                .host = state_.leader.leader_kafka_host,
                                .port = state_.leader.leader_kafka_port}};
  }
}

FetchResponse FetchServer::MakeResponse(FetchResponse::Partition partition) const {
  if (!partition.current_leader.has_value()) {
    partition.current_leader = CurrentLeader();
  }
  FetchResponse response;
  AddLeaderEndpoint(*partition.current_leader, response);
  FetchResponse::Topic& topic = response.topics.emplace_back();
  topic.id = kMetadataTopicId;
  topic.partitions.push_back(std::move(partition));
  return response;
}

void FetchServer::Fetch(ConnectionId connection, const FetchRequest& request,
                        RequestContext context, std::function<void(FetchResponse)> reply) {
  const FetchRequest::Partition* partition = OnlyPartition(request);
  if (partition == nullptr || request.topics[0].id != kMetadataTopicId ||
      partition->fetch_offset < 0) {
    host_.Close(connection, "a Fetch must name one offset of the metadata log and nothing else");
    return;
  }
  if (!state_.has_data() && request.replica.has_value()) {
    state_.config.on_fetch_without_data(PositionOf(request, *partition));
  }
  const TimePoint now = host_.now().now;
  Peer& peer = peers_[connection];
  if (peer.ignored_redirects >= kMaxIgnoredRedirects && !state_.is_leader()) {
    host_.Close(connection,
                "the broker ignores redirects, so it may have an outdated address of the leader");
    return;
  }
  peer.replica_id = request.replica.has_value() ? request.replica->id : -1;
  peer.context = std::move(context);
  snapshots_.OnReached(BrokerId(peer.replica_id), Offset(partition->fetch_offset));
  window_.OnReceived(connection);
  FillWindow();
  peer.observer.directory_id = partition->directory_id.value_or(Uuid());
  peer.confirmed_end = std::min(Offset(partition->fetch_offset), peer.sent_high_watermark);
  peer.fetch = WaitingFetch{
      .epoch = Epoch(partition->current_leader_epoch),
      .position = {Offset(partition->fetch_offset), Epoch(partition->last_fetched_epoch)},
      .high_watermark = partition->high_watermark.has_value()
                            ? std::optional(Offset(*partition->high_watermark))
                            : std::nullopt,
      .max_bytes = ResponseLimit(request.max_bytes),
      .received = now,
      .deadline =
          now + std::chrono::milliseconds(std::clamp(request.max_wait_ms, 0, kMaxFetchWaitMs)),
      .reply = std::move(reply),
      .refusal = CheckCluster(request.cluster_id, peer.replica_id)};
  Step(connection, peer);
}

void FetchServer::Poll() {
  snapshots_.Expire();
  next_deadline_ = kNever;
  FillWindow();
  for (auto& [connection, peer] : peers_) {
    Step(connection, peer);
  }
}

void FetchServer::FillWindow() {
  while (const std::optional<ConnectionId> next = window_.TakeNext(host_.now().now)) {
    Step(*next, peers_.at(*next));
  }
}

void FetchServer::Step(ConnectionId connection, Peer& peer) {
  if (peer.fetch.has_value()) {
    StepFetch(connection, peer);
  } else if (peer.part.has_value()) {
    StepPart(connection, peer);
  }
}

void FetchServer::StepFetch(ConnectionId connection, Peer& peer) {
  if (IsKraftController(state_.image.kafka, LogOf(peer))) {
    peer.fetch->is_from_kraft = true;
  }
  if (std::optional<FetchResponse> response = Answer(connection, peer)) {
    if ((peer.fetch->refusal.has_value() || peer.fetch->epoch > state_.leader.epoch) &&
        !peer.fetch->is_from_kraft && state_.is_active() && state_.is_open()) {
      ReportRefusal(peer);
    }
    std::exchange(peer.fetch, std::nullopt)->reply(*std::move(response));
  } else {
    next_deadline_ = std::min(next_deadline_, peer.fetch->deadline);
  }
}

std::optional<FetchResponse> FetchServer::Answer(ConnectionId connection, Peer& peer) {
  WaitingFetch& fetch = *peer.fetch;
  const TimePoint now = host_.now().now;
  if (!fetch.refusal.has_value()) {
    fetch.refusal = CheckCluster(std::nullopt, peer.replica_id);  // the voters may have changed
  }
  if (!fetch.refusal.has_value()) {
    CheckHistory(peer);
  }
  if (fetch.refusal.has_value()) {
    // Held for the full wait, or the broker logs dozens of errors a second.
    host_.Warn(connection, fetch.refusal->reason);
    return now < fetch.deadline
               ? std::nullopt
               : std::optional(FetchResponse{.error_code = fetch.refusal->error_code});
  }
  if (const std::optional<Redirect> redirect = FindRedirect(peer, fetch.epoch)) {
    fetch.deadline = std::min(fetch.deadline, std::max(now, fetch.received + kLeaderWait));
    if (redirect->leader.leader_id < 0 && now < fetch.deadline) {
      return std::nullopt;
    }
    const bool is_repeated = redirect->leader.leader_id >= 0 && fetch.epoch == state_.leader.epoch;
    peer.ignored_redirects = is_repeated ? peer.ignored_redirects + 1 : 0;
    peer.knows_leader = peer.knows_leader || redirect->leader.leader_id >= 0;
    return MakeResponse({.error_code = redirect->error_code, .current_leader = redirect->leader});
  }
  bool serves_log = state_.can_serve_log() && !peer.awaits_heartbeat && !fetch.is_undecided;
  KVORUM_MUTANT(KafkaNewLeaderServesEarly, serves_log = true);
  if (serves_log) {
    if (std::optional<FetchResponse> response = AnswerFromLog(connection, peer)) {
      gate_.OnFetch(BrokerId(peer.replica_id), /*is_accepted=*/true);
      return response;
    }
  }
  if (now < fetch.deadline || fetch.refusal.has_value()) {
    return std::nullopt;
  }
  // Without records and with a high watermark of -1, the response changes nothing.
  return MakeResponse({});
}

std::optional<FetchResponse> FetchServer::AnswerFromLog(ConnectionId connection, Peer& peer) {
  WaitingFetch& fetch = *peer.fetch;
  const OffsetAndEpoch end = state_.image.end;
  if (fetch.position == end) {
    peer.observer.end = end.offset;  // a waiting broker has no lag
    const bool is_due = peer.sent_high_watermark != end.offset || host_.now().now >= fetch.deadline;
    return is_due ? std::optional(Deliver(peer, {.end = end.offset})) : std::nullopt;
  }
  if (fetch.position.offset == Offset(0) ||
      IsImportedPosition(state_.image.kafka, fetch.position)) {
    return OfferSnapshot(connection, peer, OffsetAndEpoch());
  }
  if (fetch.is_below_log_start) {
    return OfferSnapshot(connection, peer, fetch.position);
  }
  const TimePoint now = host_.now().now;
  const size_t brokers = state_.image.brokers->brokers.size();
  const TimePoint earliest = head_start_.ReleaseTime(BrokerId(peer.replica_id));
  const TimePoint release =
      std::max(earliest, pacer_.ReleaseTime(fetch.position.offset, end.offset, brokers, now));
  fetch.deadline = std::max(fetch.deadline, earliest);
  if (now < std::min(release, fetch.deadline)) {
    next_deadline_ = std::min(next_deadline_, release);
    return std::nullopt;
  }
  auto found = log_.Read(fetch.position, end.offset, fetch.max_bytes);
  if (auto* range = std::get_if<TranslatedLog::Range>(&found)) {
    if (window_.TrySend(connection, SizeOf(range->bytes), now)) {
      return Deliver(peer, std::move(*range));
    }
  } else if (const auto miss = std::get<TranslatedLog::Miss>(found);
             miss == TranslatedLog::Miss::kBelowLogStart) {
    fetch.is_below_log_start = true;
    return OfferSnapshot(connection, peer, fetch.position);
  } else if (miss == TranslatedLog::Miss::kNotInLog) {
    fetch.refusal = Refusal{.reason = ForeignLogMessage(LogOf(peer))};
    return std::nullopt;
  }
  fetch.deadline = std::max(fetch.deadline, fetch.received + kMaxQueueTime);
  return std::nullopt;
}

std::optional<FetchResponse> FetchServer::OfferSnapshot(ConnectionId connection, Peer& peer,
                                                        OffsetAndEpoch after) {
  const std::optional<OffsetAndEpoch> id =
      snapshots_.Offer(connection, BrokerId(peer.replica_id), after);
  // The node can hand out an image before its commits have reached this loop.
  if (!id.has_value() || id->offset > state_.image.end.offset) {
    return std::nullopt;
  }
  if (peer.fetch->position.offset == Offset(0) &&
      !state_.image.kafka.known_history().refusals().empty()) {
    backend_.NoteBrokerLog(state_.leader.epoch, LogOf(peer));
  }
  return MakeResponse({.snapshot_id = SnapshotPosition{id->offset.value(), id->epoch.value()}});
}

FetchResponse FetchServer::Deliver(Peer& peer, TranslatedLog::Range range) {
  const Offset end = state_.image.end.offset;
  FetchResponse::Partition partition{.records = Bytes{"", std::move(range.bytes)}};
  peer.observed_epoch = state_.leader.epoch;
  peer.delivered_end = range.end;
  peer.observer.end = peer.fetch->position.offset;
  peer.observer.last_fetch_ms = host_.now().wall_ms;
  KVORUM_MUTANT(KafkaHighWatermarkEarly, partition.high_watermark = end.value());
  // A broker caps the high watermark at its own log end. If it got one earlier, it would consider
  // itself caught up and start with stale metadata.
  if (range.end == end) {
    partition.high_watermark = end.value();
    peer.sent_high_watermark = end;
    peer.observer.last_caught_up_ms = peer.observer.last_fetch_ms;
  }
  return MakeResponse(std::move(partition));
}

void FetchServer::FetchSnapshot(ConnectionId connection, const FetchSnapshotRequest& request,
                                std::function<void(FetchSnapshotResponse)> reply) {
  window_.OnReceived(connection);
  FillWindow();
  Peer& peer = peers_[connection];
  peer.part = WaitingPart{request, host_.now().now + kMaxQueueTime, std::move(reply)};
  StepPart(connection, peer);
}

void FetchServer::StepPart(ConnectionId connection, Peer& peer) {
  const TimePoint now = host_.now().now;
  FetchSnapshotRequest& request = peer.part->request;
  FetchSnapshotResponse response = ReadPart(connection, request);
  const size_t size =
      response.topics.empty() ? 0 : SizeOf(response.topics[0].partitions[0].bytes.shared);
  if (!window_.TrySend(connection, size, now)) {
    if (now < peer.part->deadline) {
      next_deadline_ = std::min(next_deadline_, peer.part->deadline);
      return;
    }
    request.max_bytes = SendWindow::kSmallBytes;
    response = ReadPart(connection, request);
  }
  std::exchange(peer.part, std::nullopt)->reply(std::move(response));
}

FetchSnapshotResponse FetchServer::ReadPart(ConnectionId connection,
                                            const FetchSnapshotRequest& request) {
  const FetchSnapshotRequest::Partition* asked = OnlyPartition(request);
  if (asked == nullptr || request.topics[0].name != kKafkaMetadataTopic) {
    return {.error_code = KafkaCode(ErrorReason::INVALID_REQUEST)};
  }
  if (const std::optional<Refusal> refusal = CheckCluster(request.cluster_id, request.replica_id)) {
    host_.Warn(connection, refusal->reason);
    return {.error_code = refusal->error_code};
  }
  FetchSnapshotResponse response{.topics = {{.name = request.topics[0].name}}};
  FetchSnapshotResponse::Partition& partition = response.topics[0].partitions.emplace_back();
  // A broker that downloads a snapshot already follows the leader.
  const std::optional<Redirect> redirect =
      FindRedirect({.knows_leader = true}, Epoch(asked->current_leader_epoch));
  partition.current_leader = redirect.has_value() ? redirect->leader : CurrentLeader();
  AddLeaderEndpoint(*partition.current_leader, response);
  if (redirect.has_value()) {
    partition.error_code = redirect->error_code;
    return response;
  }
  const std::shared_ptr<const std::string> bytes =
      snapshots_.Find({Offset(asked->snapshot_id.end_offset), Epoch(asked->snapshot_id.epoch)},
                      BrokerId(request.replica_id));
  if (bytes == nullptr) {
    partition.error_code = KafkaCode(ErrorReason::SNAPSHOT_NOT_FOUND);
  } else if (asked->position < 0 || asked->position >= static_cast<int64_t>(bytes->size())) {
    partition.error_code = KafkaCode(ErrorReason::POSITION_OUT_OF_RANGE);
  } else {
    partition.snapshot_id = asked->snapshot_id;
    partition.size = static_cast<int64_t>(bytes->size());
    partition.position = asked->position;
    partition.bytes.shared = {
        {bytes, std::string_view(*bytes).substr(static_cast<size_t>(asked->position),
                                                ResponseLimit(request.max_bytes))}};
  }
  return response;
}

std::map<int32_t, FetchServer::Observer> FetchServer::Observers() const {
  std::map<int32_t, Observer> observers;
  for (const auto& [connection, peer] : peers_) {
    if (peer.replica_id >= 0 && peer.observed_epoch == state_.leader.epoch &&
        peer.observer.last_fetch_ms > observers[peer.replica_id].last_fetch_ms) {
      observers[peer.replica_id] = peer.observer;
    }
  }
  return observers;
}

Offset FetchServer::ConfirmedEnd(ConnectionId connection) const {
  const auto peer = peers_.find(connection);
  return peer == peers_.end() ? Offset(-1) : peer->second.confirmed_end;
}

std::map<BrokerId, Offset> FetchServer::ConfirmedEnds() const {
  std::map<BrokerId, Offset> ends;
  for (const auto& [connection, peer] : peers_) {
    if (peer.observed_epoch == state_.leader.epoch) {
      Offset& end = ends[BrokerId(peer.replica_id)];
      end = std::max(end, peer.confirmed_end);
    }
  }
  return ends;
}

}  // namespace kvorum::kafka
