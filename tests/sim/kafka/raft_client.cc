#include "tests/sim/kafka/raft_client.h"

#include <algorithm>
#include <iterator>

#include "server/base/check.h"
#include "tests/sim/sim_controller.h"

namespace kvorum::sim {
namespace {

// Kafka's defaults, except for the backoff, which includes the delay before a new connection.
constexpr Duration kRaftRequestTimeout = std::chrono::seconds(2);
constexpr Duration kRaftFetchTimeout = std::chrono::seconds(2);
constexpr Duration kRaftBackoff = std::chrono::milliseconds(50);
constexpr int32_t kRaftMaxWaitMs = 500;

constexpr Uuid kMetadataLogId{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};

// Kafka's error codes.
constexpr int16_t kNotLeaderOrFollower = 6;
constexpr int16_t kBrokerNotAvailable = 8;
constexpr int16_t kClusterAuthorizationFailed = 31;
constexpr int16_t kInvalidRequest = 42;
constexpr int16_t kFencedLeaderEpoch = 74;
constexpr int16_t kUnknownLeaderEpoch = 75;
constexpr int16_t kSnapshotNotFound = 98;

}  // namespace

KafkaRaftClient::KafkaRaftClient(World& world, int id, Random random)
    : world_(world),
      id_(id),
      random_(random),
      channel_(world, id, random_.Fork()),
      has_static_voters_(random_.OneIn(1, 4)),
      has_fetch_timeout_(random_.OneIn(1, 2)),
      max_bytes_(static_cast<int32_t>(LogUniform(random_, 256, 1 << 18))) {}

void KafkaRaftClient::Survive(bool holds, std::string_view otherwise) const {
  KVORUM_CHECK(holds, "invariant 49 KafkaSurvives: broker {} at {} in epoch {} gets {}", id_,
               log_.end(), leader_.leader_epoch, otherwise);
}

void KafkaRaftClient::Start() {
  switch (random_.Below(6)) {
    case 0:  // a new disk
      leader_ = {-1, 0};
      [[fallthrough]];
    case 1:  // the log was deleted, but not the quorum state
      log_ = synced_log_ = KafkaLog();
      break;
    case 2:
      log_ = synced_log_;
      break;
    default:
      break;
  }
  leader_host_ = ControllerHost();
  if (leader_.leader_id >= 0 && leader_host_.empty()) {
    world_.log.Hit(Mark::kKafkaLeaderAddressLost);
  }
  world_.log.Line("broker {} starts at {} with leader {} ({}) of epoch {}; static={} timeout={}",
                  id_, log_.end(), leader_.leader_id, leader_host_, leader_.leader_epoch,
                  has_static_voters_, has_fetch_timeout_);
  high_watermark_ = Offset(0);
  download_.reset();
  is_backing_off_ = false;
  fetch_deadline_ = world_.queue.now() + kRaftFetchTimeout;
  PollAfter({});
}

void KafkaRaftClient::Stop() {
  ++life_;
  channel_.Abandon();
}

bool KafkaRaftClient::has_outdated_address() const {
  const NodeId leader(leader_.leader_id);
  return !leader_host_.empty() && leader_host_ != ConfiguredHost(leader) &&
         leader_host_ != world_.MachineOf(leader).address().host;
}

std::string KafkaRaftClient::ControllerHost() const {
  if (log_.voters().empty() && has_static_voters_ && leader_.leader_id >= 0) {
    return ConfiguredHost(NodeId(leader_.leader_id));
  }
  const auto voter = log_.voters().find(leader_.leader_id);
  return voter == log_.voters().end() ? "" : voter->second;
}

void KafkaRaftClient::PollAfter(Duration delay) {
  world_.queue.At(std::max(world_.queue.now() + delay, paused_until_), [this, life = life_] {
    if (life == life_) {
      Poll();
    }
  });
}

void KafkaRaftClient::Poll() {
  const bool has_timed_out = has_fetch_timeout_ && world_.queue.now() >= fetch_deadline_;
  if (leader_host_.empty() || is_backing_off_ || has_timed_out) {
    const auto server = std::next(world_.controllers.begin(),
                                  static_cast<int64_t>(random_.Below(world_.controllers.size())));
    SendFetch(ConfiguredHost(server->first), /*is_to_leader=*/false);
  } else if (download_.has_value()) {
    SendFetchSnapshot();
  } else {
    SendFetch(leader_host_, /*is_to_leader=*/true);
  }
}

void KafkaRaftClient::SendFetch(const std::string& host, bool is_to_leader) {
  kafka::FetchRequest request{.max_wait_ms = kRaftMaxWaitMs, .max_bytes = max_bytes_};
  request.cluster_id = world_.options.cluster_id;
  request.replica = kafka::FetchRequest::Replica{.id = id_};
  request.topics.push_back({.id = kMetadataLogId});
  request.topics[0].partitions.push_back({.current_leader_epoch = leader_.leader_epoch,
                                          .fetch_offset = log_.end().offset.value(),
                                          .last_fetched_epoch = log_.end().epoch.value()});
  channel_.Call(host, request, kRaftRequestTimeout,
                [this, host, is_to_leader](const std::optional<kafka::FetchResponse>& response) {
                  const bool is_handled = response.has_value() && OnFetch(*response);
                  world_.log.Line("broker {} fetched from {}: answered={} handled={} end={}", id_,
                                  host, response.has_value(), is_handled, log_.end());
                  OnRequestEnded(is_to_leader, is_handled);
                });
}

void KafkaRaftClient::SendFetchSnapshot() {
  kafka::FetchSnapshotRequest request{.replica_id = id_, .max_bytes = max_bytes_};
  request.cluster_id = world_.options.cluster_id;
  request.topics.push_back({.name = "__cluster_metadata"});
  request.topics[0].partitions.push_back(
      {.current_leader_epoch = leader_.leader_epoch,
       .snapshot_id = {download_->id.offset.value(), download_->id.epoch.value()},
       .position = std::ssize(download_->bytes)});
  channel_.Call(leader_host_, request, kRaftRequestTimeout,
                [this](const std::optional<kafka::FetchSnapshotResponse>& response) {
                  OnRequestEnded(/*is_to_leader=*/true,
                                 response.has_value() && OnFetchSnapshot(*response));
                });
}

void KafkaRaftClient::OnRequestEnded(bool is_to_leader, bool is_handled) {
  is_backing_off_ = is_to_leader && !is_handled;
  PollAfter(is_handled || is_to_leader ? Duration() : kRaftBackoff);
}

template <typename Response>
std::optional<bool> KafkaRaftClient::OnLeaderNews(const Response& response) {
  Survive(response.error_code != kClusterAuthorizationFailed, "CLUSTER_AUTHORIZATION_FAILED");
  if (response.error_code != 0) {
    // A broker survives a refusal, but with a log of this cluster it would be refused forever.
    Survive(response.error_code == kBrokerNotAvailable || log_.end().offset == Offset(0),
            "a refusal although its log is a prefix of the committed log");
    return false;
  }
  Survive(response.topics.size() == 1 && response.topics[0].partitions.size() == 1,
          "a response without the metadata partition");
  const int16_t error = response.topics[0].partitions[0].error_code;
  const kafka::LeaderAndEpoch named =
      response.topics[0].partitions[0].current_leader.value_or(kafka::LeaderAndEpoch());
  if (named.leader_epoch < leader_.leader_epoch || error == kUnknownLeaderEpoch) {
    return true;
  }
  const bool is_newer = named.leader_epoch > leader_.leader_epoch;
  const bool is_redirect = is_newer || error == kFencedLeaderEpoch || error == kNotLeaderOrFollower;
  Survive(named.leader_id != id_, "a leader with its own id");
  Survive(is_newer || named.leader_id < 0 || leader_.leader_id < 0 ||
              named.leader_id == leader_.leader_id,
          "a second leader for its epoch");
  // A broker that knows the leader's id takes the address only from a redirect.
  const bool needs_leader = leader_.leader_id < 0 || (is_redirect && leader_host_.empty());
  if (is_newer || (named.leader_id >= 0 && needs_leader)) {
    const auto& endpoints = response.node_endpoints;
    const bool has_address = endpoints.has_value() && endpoints->size() == 1 &&
                             endpoints->front().node_id == named.leader_id;
    Follow(named, has_address ? endpoints->front().host : "");
    return is_redirect || error != 0 ? std::optional(true) : std::nullopt;
  }
  if (is_redirect || error == kBrokerNotAvailable) {
    return is_redirect;
  }
  Survive(error != kInvalidRequest, "INVALID_REQUEST");
  Survive(!leader_host_.empty(), "a result while it is Unattached");
  return std::nullopt;
}

void KafkaRaftClient::Follow(kafka::LeaderAndEpoch leader, const std::string& host) {
  Survive(leader.leader_id < 0 || !host.empty(), "a leader without an address");
  world_.log.Line("broker {} follows {} at {} in epoch {}", id_, leader.leader_id, host,
                  leader.leader_epoch);
  if (download_.has_value()) {
    world_.log.Hit(Mark::kKafkaDownloadAbandoned);
  }
  leader_ = leader;
  leader_host_ = host;
  download_.reset();
  fetch_deadline_ = world_.queue.now() + kRaftFetchTimeout;
}

bool KafkaRaftClient::OnFetch(const kafka::FetchResponse& response) {
  if (const std::optional<bool> is_handled = OnLeaderNews(response)) {
    return *is_handled;
  }
  const kafka::FetchResponse::Partition& partition = response.topics[0].partitions[0];
  if (partition.error_code != 0) {
    return false;
  }
  // Brokers hold only committed records, so any truncation would go below a high watermark.
  Survive(!partition.diverging_epoch.has_value(), "a request to truncate");
  if (partition.snapshot_id.has_value()) {
    BeginDownload({Offset(partition.snapshot_id->end_offset), Epoch(partition.snapshot_id->epoch)});
  } else {
    AppendRecords(partition);
  }
  fetch_deadline_ = world_.queue.now() + kRaftFetchTimeout;
  return true;
}

void KafkaRaftClient::BeginDownload(OffsetAndEpoch id) {
  world_.log.Line("broker {} downloads snapshot {}", id_, id);
  Survive(id.offset > log_.end().offset && id.epoch >= log_.end().epoch,
          "a snapshot that is not ahead of its log");
  KVORUM_CHECK(id.offset >= channel_.committed_at_connect(),
               "invariant 52 KafkaStartsFresh: broker {} is offered snapshot {}, but {} was "
               "committed before it connected",
               id_, id, channel_.committed_at_connect());
  download_ = Download{.id = id};
}

void KafkaRaftClient::AppendRecords(const kafka::FetchResponse::Partition& partition) {
  const Offset before = log_.end().offset;
  Survive(partition.records.has_value(), "null records");
  log_.Append(partition.records->data, world_.ghost);
  if (partition.high_watermark >= 0) {
    // The broker would cap it at its log end, and start with that older metadata.
    KVORUM_CHECK(Offset(partition.high_watermark) <= log_.end().offset,
                 "invariant 52 KafkaStartsFresh: broker {} at {} gets the high watermark {}", id_,
                 log_.end(), partition.high_watermark);
    RaiseHighWatermark(Offset(partition.high_watermark));
  } else if (log_.end().offset > before) {
    world_.log.Hit(Mark::kKafkaPartialFetch);
  }
  if (random_.OneIn(1, 50)) {
    synced_log_ = log_;
  }
}

bool KafkaRaftClient::OnFetchSnapshot(const kafka::FetchSnapshotResponse& response) {
  if (const std::optional<bool> is_handled = OnLeaderNews(response)) {
    return *is_handled;
  }
  const kafka::FetchSnapshotResponse::Partition& partition = response.topics[0].partitions[0];
  fetch_deadline_ = world_.queue.now() + kRaftFetchTimeout;
  if (partition.error_code == kSnapshotNotFound || partition.snapshot_id.end_offset < 0) {
    world_.log.Line("broker {} gets error {} for its snapshot", id_, partition.error_code);
    download_.reset();
    return true;
  }
  if (partition.error_code != 0) {
    return false;
  }
  const OffsetAndEpoch id{Offset(partition.snapshot_id.end_offset),
                          Epoch(partition.snapshot_id.epoch)};
  Survive(download_.has_value() && download_->id == id &&
              partition.position == std::ssize(download_->bytes),
          "a part of a snapshot that it did not ask for");
  download_->bytes += partition.bytes.data;
  if (std::ssize(download_->bytes) == partition.size) {
    Survive(id.offset > log_.end().offset, "a snapshot that its log has overtaken");
    world_.log.Hit(log_.end().offset == Offset(0) ? Mark::kKafkaFirstSnapshot
                                                  : Mark::kKafkaLogReplaced);
    log_ = synced_log_ = KafkaLog::FromSnapshot(id, download_->bytes, world_.ghost);
    download_.reset();
    RaiseHighWatermark(id.offset);
  }
  return true;
}

void KafkaRaftClient::RaiseHighWatermark(Offset offset) {
  Survive(offset >= high_watermark_, "a high watermark below an earlier one");
  high_watermark_ = offset;
  Offset& applied = world_.applied_by_broker[id_];
  applied = std::max(applied, offset);
}

}  // namespace kvorum::sim
