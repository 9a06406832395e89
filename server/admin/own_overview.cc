#include "server/admin/own_overview.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "client/common/text/utf8.h"
#include "server/admin/row_status.h"
#include "server/controller/balance_driver.h"
#include "server/runtime/await.h"

namespace kvorum {
namespace {

constexpr auto kPatience = std::chrono::milliseconds(800);
constexpr size_t kMaxBrokers = 100;
constexpr int kMaxPartitions = 100;
constexpr int32_t kMaxLookedAt = 200'000;  // partitions, in topics that have any to report
constexpr int kMaxCommits = 30;            // of each of these
// Frequent automatic writes must not displace rare changes by operators from the list.
constexpr std::array kOften = {v1::THING_KIND_ENTRY, v1::THING_KIND_PARTITION,
                               v1::THING_KIND_BALANCE, v1::THING_KIND_PRODUCER_IDS};
constexpr int kChangesPerCommit = 5;
constexpr int kExtraChanges = 500;  // of all commits, which complete their runs of partitions
constexpr int kMaxObservers = 32;
constexpr size_t kMaxTextBytes = 300;
constexpr auto kHistory = std::chrono::minutes(15);

using Overview = v1::GetOverviewResponse;

// The latest report of a broker to the active controller.
struct BrokerNews {
  BrokerId id;
  std::optional<Offset> applied;
  std::optional<int64_t> heartbeat_age_ms;
  std::string rejection;
};

struct NodeNews {
  int64_t wall_ms = 0;
  DiskSpace disk;
  std::shared_ptr<const MetadataImage> image;
  std::vector<BrokerNews> brokers;  // by id; none on standbys
  SizeReports sizes;
  std::shared_ptr<const v1::BalanceStatus> balance;  // null if it is not in use
};

std::string Cut(const std::string& text) { return std::string(CutText(text, kMaxTextBytes)); }

std::future<NodeNews> AskNode(NodeRunner& runner) {
  const auto answer = std::make_shared<std::promise<NodeNews>>();
  runner.Inspect([answer](Now now, const Node& node) {
    NodeNews news{
        .wall_ms = now.wall_ms, .disk = node.disk_space().space(), .image = node.committed_image()};
    if (const BrokerLiveness* liveness = node.active_controller().liveness()) {
      news.balance = node.active_controller().balance().status();
      news.sizes = node.active_controller().balance().sizes();
      news.sizes.Expire(now.now, news.image->brokers());
      for (const auto& [id, broker] : news.image->brokers().brokers) {
        news.brokers.push_back({id, liveness->AppliedOffset(id), liveness->HeartbeatAgeMs(id),
                                liveness->LastRejection(id)});
      }
    }
    answer->set_value(std::move(news));
  });
  return answer->get_future();
}

// Sends a request as the node itself, which is authorized to read everything.
template <typename Response, typename Request, typename Handler>
std::future<absl::StatusOr<Response>> Ask(NodeRunner& runner, Lane lane, Request request,
                                          Handler handle) {
  static const CallerPtr self = std::make_shared<const Caller>(Caller{.is_super_user = true});
  const auto answer = std::make_shared<std::promise<absl::StatusOr<Response>>>();
  runner.Call(
      lane, [answer](absl::StatusOr<Response> response) { answer->set_value(std::move(response)); },
      [request = std::move(request), handle](Node& node, Now now, auto done) {
        (node.requests().*handle)(now, request, {now.now + kPatience, self}, std::move(done));
      });
  return answer->get_future();
}

using CommitsAnswer = std::future<absl::StatusOr<v1::ListCommitsResponse>>;

CommitsAnswer AskCommits(NodeRunner& runner, std::span<const v1::ThingKind> kinds) {
  const auto since = std::chrono::system_clock::now() - kHistory;
  v1::ListCommitsRequest request;
  request.set_since_ms(
      std::chrono::duration_cast<std::chrono::milliseconds>(since.time_since_epoch()).count());
  request.mutable_kinds()->Add(kinds.begin(), kinds.end());
  request.mutable_options()->set_consistency(v1::CONSISTENCY_LOCAL);
  request.mutable_page()->set_page_size(kMaxCommits);
  return Ask<v1::ListCommitsResponse>(runner, Lane::kClient, std::move(request),
                                      &ClientRequests::HandleListCommits);
}

std::vector<v1::ThingKind> OtherKinds(std::span<const v1::ThingKind> kinds) {
  std::vector<v1::ThingKind> others;
  for (int number = v1::THING_KIND_UNSPECIFIED + 1; number <= v1::ThingKind_MAX; ++number) {
    const auto kind = static_cast<v1::ThingKind>(number);
    if (v1::ThingKind_IsValid(number) && !std::ranges::contains(kinds, kind)) {
      others.push_back(kind);
    }
  }
  return others;
}

// Returns false if the search has stopped early, or if the log starts within the period.
bool CoversHistory(const v1::ListCommitsResponse& listed) {
  const std::chrono::system_clock::time_point log_start{
      std::chrono::milliseconds(listed.log_start_ms())};
  return listed.page().next_page_token().empty() &&
         (listed.log_start_offset() == 0 ||
          log_start < std::chrono::system_clock::now() - kHistory);
}

// As in the health report, a broker that is shutting down still serves.
bool IsAvailable(Overview::Broker::State state) { return state != Overview::Broker::STATE_FENCED; }

// The properties of a broker that determine its position in the list.
struct RankedBroker {
  const Broker* broker;
  const BrokerNews* news;  // null if there is no report
  BrokerLoad load;
  Overview::Broker::State state;

  // Returns the sort key. Brokers with smaller keys are shown first.
  auto rank() const {
    const bool rejects = news != nullptr && !news->rejection.empty();
    const int64_t applied =
        news != nullptr && news->applied.has_value() ? news->applied->value() : -1;
    return std::tuple(!rejects, IsAvailable(state), load.in_sync - load.replicas, applied,
                      broker->id);
  }
};

void AddBrokers(const NodeNews& node, Overview& out) {
  const BrokerStates states(*node.image);
  std::vector<RankedBroker> brokers;
  auto news = node.brokers.begin();
  for (const auto& [id, broker] : node.image->brokers().brokers) {
    const bool has_news = news != node.brokers.end();
    brokers.push_back({broker.get(), has_news ? &*news : nullptr, node.image->topics().LoadOf(id),
                       states.Of(*broker)});
    news += has_news ? 1 : 0;
    out.set_unavailable_broker_count(out.unavailable_broker_count() +
                                     (IsAvailable(brokers.back().state) ? 0 : 1));
  }
  out.set_broker_count(static_cast<int32_t>(brokers.size()));
  const size_t shown = std::min(brokers.size(), kMaxBrokers);
  std::partial_sort(brokers.begin(), brokers.begin() + static_cast<ptrdiff_t>(shown), brokers.end(),
                    [](const auto& a, const auto& b) { return a.rank() < b.rank(); });
  brokers.resize(shown);
  for (const RankedBroker& ranked : brokers) {
    Overview::Broker& line = *out.add_brokers();
    line.set_broker_id(ranked.broker->id.value());
    line.set_state(ranked.state);
    if (!ranked.broker->endpoints.empty()) {
      line.set_host(Cut(ranked.broker->endpoints.front().host()));
    }
    line.set_replica_count(ranked.load.replicas);
    line.set_in_sync_count(ranked.load.in_sync);
    line.set_leader_count(ranked.load.leaders);
    if (const BrokerSizes* sizes = node.sizes.Find(ranked.broker->id)) {
      line.set_disk_size_bytes(sizes->size_bytes);
      line.set_disk_used_bytes(sizes->used_bytes);
    }
    if (ranked.news == nullptr) {
      continue;
    }
    if (ranked.news->applied.has_value()) {
      line.set_applied_offset(ranked.news->applied->value());
    }
    if (ranked.news->heartbeat_age_ms.has_value()) {
      line.set_last_heartbeat_age_ms(*ranked.news->heartbeat_age_ms);
    }
    line.set_last_rejection(Cut(ranked.news->rejection));
  }
}

void AddPartition(const Topic& topic, int32_t index, const Partition& partition, Overview& out) {
  Overview::Partition& line = *out.add_partitions();
  line.set_topic(*topic.name);
  line.set_partition_index(index);
  line.set_leader(partition.leader.value());
  if (topic.is_exclusive) {
    return;  // it has no replicas
  }
  for (const BrokerId id : Without(partition.replicas, partition.isr)) {
    line.add_missing(id.value());
  }
}

void AddPartitions(const TopicsImage& topics, Overview& out) {
  out.set_partition_count(static_cast<int64_t>(topics.partition_count));
  out.set_leaderless_partition_count(topics.count(PartitionTrait::kLeaderless));
  out.set_under_replicated_partition_count(
      CountReplicated(topics, PartitionTrait::kUnderReplicated));
  out.set_under_min_isr_partition_count(CountReplicated(topics, PartitionTrait::kUnderMinIsr));
  int32_t looked_at = 0;
  for (const PartitionTrait trait :
       {PartitionTrait::kLeaderless, PartitionTrait::kUnderReplicated}) {
    for (const auto& entry : topics.With(trait)) {
      const Topic& topic = *topics.Find(entry.key);
      int32_t left =
          topic.is_exclusive && trait != PartitionTrait::kLeaderless ? 0 : topic.count(trait);
      for (auto it = topic.partitions.begin(); left > 0; ++it) {
        if (out.partitions_size() == kMaxPartitions || ++looked_at > kMaxLookedAt) {
          return;
        }
        if (!HasTrait(topic, it->partition, trait)) {
          continue;
        }
        --left;
        // Leaderless partitions were already added in the first pass.
        if (trait == PartitionTrait::kLeaderless ||
            !HasTrait(topic, it->partition, PartitionTrait::kLeaderless)) {
          AddPartition(topic, it->index, it->partition, out);
        }
      }
    }
  }
}

using Commits = std::map<int64_t, v1::CommitSummary, std::greater<>>;  // by offset, newest first

// Merges `listed` into `commits`. A commit can appear in both lists, each time with the changes of
// that list's kinds.
void Gather(v1::ListCommitsResponse listed, Commits& commits) {
  for (v1::CommitSummary& commit : *listed.mutable_commits()) {
    const auto [known, is_new] = commits.try_emplace(commit.offset(), std::move(commit));
    if (!is_new) {
      known->second.mutable_changes()->MergeFrom(commit.changes());
      known->second.set_change_count(known->second.change_count() + commit.change_count());
    }
  }
}

// The web UI counts the consecutive changes to one topic's partitions. Returns how many changes it
// needs for that, which includes the first one after such a run.
int ChangesToShow(const v1::CommitSummary& commit) {
  const auto is_partition = [&](int index) {
    return commit.changes(index).kind() == v1::THING_KIND_PARTITION;
  };
  int count = std::min(commit.changes_size(), kChangesPerCommit);
  while (count < commit.changes_size() && is_partition(count - 1) &&
         commit.changes(count - 1).name() == commit.changes(kChangesPerCommit - 1).name()) {
    ++count;
  }
  return count;
}

void AddCommits(Commits commits, Overview& out) {
  int extra_left = kExtraChanges;
  for (auto& [offset, commit] : commits) {
    const int shown = std::min(ChangesToShow(commit), kChangesPerCommit + extra_left);
    extra_left -= std::max(shown - kChangesPerCommit, 0);
    commit.mutable_changes()->DeleteSubrange(shown, commit.changes_size() - shown);
    commit.set_reason(Cut(commit.reason()));
    commit.set_principal(Cut(commit.principal()));
    for (v1::ThingChange& change : *commit.mutable_changes()) {
      change.set_name(Cut(change.name()));
    }
    *out.add_commits() = std::move(commit);
  }
}

// The web UI has no authentication, so with authorization on, it must not reveal topics or racks.
v1::BalanceStatus WithoutNames(v1::BalanceStatus status) {
  status.clear_goals();
  status.clear_problems();
  status.clear_notes();
  status.mutable_outcome()->clear_reasons();
  status.mutable_settings()->clear_excluded_topics();
  for (v1::BalanceStatus::Move& move : *status.mutable_running()) {
    move.clear_topic();
  }
  return status;
}

void AddQuorum(v1::DescribeQuorumResponse quorum, Overview& out) {
  quorum.clear_security();
  if (quorum.observers_size() > kMaxObservers) {
    quorum.mutable_observers()->DeleteSubrange(kMaxObservers,
                                               quorum.observers_size() - kMaxObservers);
  }
  *out.mutable_quorum() = std::move(quorum);
}

}  // namespace

v1::GetOverviewResponse MakeOwnOverview(NodeRunner& runner, NodeId self, InventoryAccess access) {
  const auto until = std::chrono::steady_clock::now() + kPatience + kPatience / 4;
  auto quorum_answer = Ask<v1::DescribeQuorumResponse>(
      runner, Lane::kUrgent, v1::DescribeQuorumRequest(), &ClientRequests::HandleDescribeQuorum);
  auto node_answer = AskNode(runner);
  std::array<CommitsAnswer, 2> commits_answers = {AskCommits(runner, OtherKinds(kOften)),
                                                  AskCommits(runner, kOften)};
  Overview out;
  Overview::Controller& controller = *out.add_controllers();
  controller.set_node_id(self.value());
  controller.set_release(KVORUM_VERSION);
  if (auto quorum = Await(std::move(quorum_answer), until); quorum.has_value() && quorum->ok()) {
    AddQuorum(**std::move(quorum), out);
  }
  if (const std::optional<NodeNews> node = Await(std::move(node_answer), until)) {
    controller.set_disk_size_bytes(node->disk.size_bytes);
    controller.set_disk_free_bytes(node->disk.free_bytes);
    out.set_time_ms(node->wall_ms);
    out.set_end_offset(node->image->provenance().end_offset.value());
    AddBrokers(*node, out);
    AddPartitions(node->image->topics(), out);
    if (node->balance != nullptr) {
      *out.mutable_balance() =
          access == InventoryAccess::kFull ? *node->balance : WithoutNames(*node->balance);
    }
  }
  Commits commits;
  for (CommitsAnswer& answer : commits_answers) {
    auto listed = Await(std::move(answer), until);
    const bool was_read = listed.has_value() && listed->ok();
    if (!was_read || !CoversHistory(**listed)) {
      out.set_has_more_commits(true);
    }
    if (was_read) {
      Gather(**std::move(listed), commits);
    }
  }
  AddCommits(std::move(commits), out);
  return out;
}

}  // namespace kvorum
