#include "server/shards/service_monitor.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <string_view>
#include <tuple>

#include "client/common/text/address_text.h"
#include "server/base/check.h"
#include "server/commands/brokers/leases.h"
#include "server/commands/claims/hand_over.h"
#include "server/commands/claims/parking.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum::shards {
namespace {

using ServiceStatus = v1::DataPlaneStatus::Service;

constexpr int kMaxListedPerService = 10;

// The names appear in metrics, so they are stable.
constexpr auto kMoveCauseNames =
    std::to_array<std::string_view>({"assignment", "crash", "stop", "drain", "decline", "unfit",
                                     "levelling", "probe", "trial", "operator"});
static_assert(kMoveCauseNames.size() == kMoveCauseCount);

int64_t WholeSeconds(Duration time) {
  return std::chrono::ceil<std::chrono::seconds>(time).count();
}

// Returns "partition 3", "partitions 3, 4" or "partitions 0, 1, ... and 20 more".
std::string PartitionsText(const std::vector<int32_t>& indexes) {
  const ptrdiff_t shown = std::min<ptrdiff_t>(std::ssize(indexes), kMaxListedPerService);
  const ptrdiff_t omitted = std::ssize(indexes) - shown;
  return fmt::format("partition{} {}{}", indexes.size() == 1 ? "" : "s",
                     fmt::join(indexes.begin(), indexes.begin() + shown, ", "),
                     omitted == 0 ? "" : fmt::format(" and {} more", omitted));
}

void AddToPartitions(int32_t index, ServiceStatus::Partitions& partitions) {
  partitions.set_count(partitions.count() + 1);
  if (partitions.indexes_size() < kMaxListedPerService) {
    partitions.add_indexes(index);
  }
}

void AddToNames(std::string name, google::protobuf::RepeatedPtrField<std::string>& names) {
  if (names.size() < kMaxListedPerService &&
      std::find(names.begin(), names.end(), name) == names.end()) {
    names.Add(std::move(name));
  }
}

bool HasServiceProblem(const ServiceStatus& service) {
  return service.unserved_count() > 0 || service.has_parked_by_operator() ||
         !service.probation_nodes().empty() || !service.wildcard_nodes().empty() ||
         service.has_oversized() || service.has_without_standby() || service.awaits_move_budget();
}

}  // namespace

// --- events ---

void ServiceMonitor::Watch(TimePoint now, const MetadataImage& image, const Topic& topic) {
  const auto [state, is_new] = topics_.try_emplace(topic.id);
  for (int32_t index = 0; is_new && index < topic.partition_count(); ++index) {
    const Claim* claim = image.claims().Find(*topic.name, index);
    const NodeHistory* owner = claim == nullptr ? nullptr : failures_.Find(claim->lease);
    if (owner == nullptr || !owner->opened.contains({topic.id, index})) {
      state->second.unserved[index] = now;
    }
  }
}

void ServiceMonitor::NoteOpened(const PartitionKey& partition) {
  if (const auto state = topics_.find(partition.topic_id); state != topics_.end()) {
    state->second.unserved.erase(partition.index);
  }
}

void ServiceMonitor::NoteClosed(TimePoint last_service, const PartitionKey& partition) {
  if (const auto state = topics_.find(partition.topic_id); state != topics_.end()) {
    state->second.unserved.emplace(partition.index, last_service);
  }
}

void ServiceMonitor::NoteRegistration(TimePoint now, const NodeHistory& node,
                                      bool replaces_another) {
  if (replaces_another) {
    log_(fmt::format("node {} has registered again, so its earlier process has probably crashed",
                     node.name));
  }
  if (const TimePoint end = failures_.ProbationEnd(node); now < end) {
    log_(fmt::format("node {} is on probation for {} s, because of repeated crashes", node.name,
                     WholeSeconds(end - now)));
  }
}

void ServiceMonitor::NoteCrash(const MetadataImage& image, const v1::LeaseRecord& lease,
                               CrashKind kind) {
  const NodeHistory& node = *failures_.Find(BrokerEpoch(lease.broker_epoch()));
  std::string event = fmt::format("the lease of node {} has expired", node.name);
  if (kind == CrashKind::kWitnessed) {
    event = fmt::format("a witness reports that node {} has exited", node.name);
  } else if (kind == CrashKind::kFailed) {
    event = fmt::format("node {} reports that it has failed", node.name);
  }
  log_(fmt::format("{} while it served {} partitions", event, node.opened.size()));
  for (const std::string& name : lease.topics()) {
    const Topic* topic = image.topics().Find(name);
    if (topic != nullptr && topics_.contains(topic->id) && !node.is_excused) {
      ++topics_.at(topic->id).crash_count;
    }
  }
}

void ServiceMonitor::NoteIgnoredExit(const NodeHistory& node) {
  log_(
      fmt::format("node {} has exited soon after it took over from a crashed node, so its "
                  "partitions wait for the end of its lease",
                  node.name));
}

void ServiceMonitor::NotePreparedStandby(TimePoint now, const PartitionKey& partition) {
  const auto state = topics_.find(partition.topic_id);
  if (state != topics_.end() && !state->second.last_standby.empty()) {
    state->second.last_standby[partition.index] = now;
  }
}

void ServiceMonitor::NotePlan(TimePoint now, const Topic& topic, const TopicSettings& settings,
                              const Assignment& assignment) {
  KVORUM_CHECK(topics_.contains(topic.id), "topic {} is not watched", topic.id);
  TopicState& state = topics_.at(topic.id);
  state.oversized = assignment.oversized;
  state.awaits_budget = assignment.awaits_budget && settings.moves_per_hour > 0;
  state.last_standby.resize(
      settings.has_standbys ? static_cast<size_t>(topic.partition_count()) : 0, now);
}

void ServiceMonitor::NoteParkings(TimePoint now, const Topic& topic,
                                  const HeldBackPartitions& held_back) {
  for (const auto& [index, state] : held_back) {
    const PartitionKey key{topic.id, index};
    if (state == v1::PartitionOwner::STATE_PARKED && reports_.StateWithoutNode(key) != state) {
      log_(
          fmt::format("parking partition {} of topic {} for {} s, because {} nodes have crashed "
                      "with it",
                      index, *topic.name, WholeSeconds(failures_.suspects().ParkingEnd(key) - now),
                      failures_.suspects().CrashCount(key)));
    }
  }
}

void ServiceMonitor::RememberMoves(int64_t wall_ms, const MetadataImage& image, const Topic& topic,
                                   const std::vector<OwnerMove>& moves) {
  constexpr size_t kMaxRecentMoves = 20;
  RecentMoves recent(std::min(moves.size(), kMaxRecentMoves));
  for (size_t i = 0; i < recent.size(); ++i) {
    const OwnerMove& move = moves[i];
    recent[i].set_time_ms(wall_ms);
    recent[i].set_partition_index(move.index);
    recent[i].set_from_name(move.from == kNoOwner ? "" : NameOfNode(image, move.from));
    recent[i].set_to_name(move.to == kNoOwner ? "" : NameOfNode(image, move.to));
    recent[i].set_cause(std::string(kMoveCauseNames.at(static_cast<size_t>(move.cause))));
  }
  std::ranges::move(reports_.MovesOf(topic.id), std::back_inserter(recent));
  recent.resize(std::min(recent.size(), kMaxRecentMoves));
  reports_.SetMoves(topic.id, std::move(recent));
}

std::string ServiceMonitor::NoteMoves(int64_t wall_ms, const MetadataImage& image,
                                      const Topic& topic, const std::vector<OwnerMove>& moves) {
  constexpr size_t kMaxServiceLines = 20;
  constexpr std::string_view kEllipsis = "; and others";
  RememberMoves(wall_ms, image, topic, moves);
  std::map<std::tuple<MoveCause, BrokerId, BrokerId>, std::vector<int32_t>> groups;
  const auto state = topics_.find(topic.id);
  for (const OwnerMove& move : moves) {
    groups[{move.cause, move.from, move.to}].push_back(move.index);
    if (state != topics_.end()) {
      ++state->second.move_counts.at(static_cast<size_t>(move.cause));
    }
  }
  const auto name = [&image](BrokerId id) {
    return id == kNoOwner ? std::string("no node") : NameOfNode(image, id);
  };
  std::string summary;
  size_t logged = 0;
  size_t summarized = 0;
  for (auto group = groups.begin(); group != groups.end() && logged < kMaxServiceLines; ++group) {
    const auto& [cause, from, to] = group->first;
    const std::string route = fmt::format("from {} to {} (cause: {})", name(from), name(to),
                                          kMoveCauseNames.at(static_cast<size_t>(cause)));
    log_(
        fmt::format("moving {} of topic {} {}", PartitionsText(group->second), *topic.name, route));
    ++logged;
    const std::string item =
        fmt::format("{}{} {}", summary.empty() ? "" : "; ", group->second.size(), route);
    if (summary.size() + item.size() + kEllipsis.size() <= kMaxWriteReasonBytes) {
      summary += item;
      ++summarized;
    }
  }
  if (logged < groups.size()) {
    log_(fmt::format("moving {} partitions of topic {} in all", moves.size(), *topic.name));
  }
  return summarized < groups.size() ? summary.append(kEllipsis) : summary;
}

// --- status ---

std::map<Uuid, ServiceMonitor::Description> ServiceMonitor::DescribeNodes(
    TimePoint now, const MetadataImage& image, v1::DataPlaneStatus& status) const {
  std::map<Uuid, Description> descriptions;
  for (const auto& [epoch, lease] : image.claims().leases) {
    const Duration duration = std::chrono::milliseconds(lease->duration_ms());
    if (duration > max_lease_) {
      status.add_long_lease_brokers(lease->broker_id());
    }
    const Broker* node = FindHolder(image, *lease);
    const NodeHistory* history = failures_.Find(epoch);
    const bool is_on_probation = history != nullptr && now < failures_.ProbationEnd(*history);
    for (const std::string& name : lease->topics()) {
      const Topic* topic = image.topics().Find(name);
      if (topic == nullptr || node == nullptr) {
        continue;
      }
      Description& description = descriptions[topic->id];
      ServiceStatus& service = description.service;
      description.shortest_lease = std::min(description.shortest_lease, duration);
      service.set_node_count(service.node_count() + (lease->stopping() ? 0 : 1));
      if (is_on_probation) {
        AddToNames(history->name, *service.mutable_probation_nodes());
      }
      if (!node->endpoints.empty() && IsWildcardHost(node->endpoints.front().host())) {
        const v1::Endpoint& endpoint = node->endpoints.front();
        AddToNames(fmt::format("{} ({})", NameOfNode(image, node->id),
                               JoinHostPort(endpoint.host(), endpoint.port())),
                   *service.mutable_wildcard_nodes());
      }
    }
  }
  return descriptions;
}

void ServiceMonitor::DescribePartitions(TimePoint now, const MetadataImage& image,
                                        const Topic& topic, Description& description,
                                        v1::DataPlaneStatus& status) const {
  ServiceStatus& service = description.service;
  const std::set<int32_t> parked = ParkedPartitions(image, topic);
  const std::set<int32_t> parked_by_controller = ParkedByController(image, topic);
  for (const auto& [index, since] : topics_.at(topic.id).unserved) {
    const PartitionKey key{topic.id, index};
    if (parked.contains(index) && !parked_by_controller.contains(index)) {
      AddToPartitions(index, *service.mutable_parked_by_operator());
      continue;
    }
    const Broker* leader = image.brokers().Find(topic.partitions.Find(index).value().leader);
    if (leader == nullptr) {
      const bool is_parked = parked.contains(index) ||
                             reports_.StateWithoutNode(key) == v1::PartitionOwner::STATE_PARKED;
      AddToPartitions(index, is_parked ? *service.mutable_parked_by_controller()
                                       : *service.mutable_unassigned());
      service.set_unserved_count(service.unserved_count() + 1);
      continue;
    }
    const NodeReport* report = reports_.Find(leader->epoch);
    if (now - since <= description.shortest_lease &&
        (report == nullptr || report->StateOf(key) != v1::PartitionOwner::STATE_OVER_LIMIT)) {
      continue;
    }
    service.set_unserved_count(service.unserved_count() + 1);
    status.set_unserved_partition_count(status.unserved_partition_count() + 1);
    if (status.unserved_partitions_size() < kMaxListedPerService) {
      const v1::PartitionOwner owner = DescribeOwner(image, reports_, topic, index);
      v1::DataPlaneStatus::UnservedPartition& listed = *status.add_unserved_partitions();
      listed.set_topic(*topic.name);
      listed.set_partition_index(index);
      listed.set_node_name(owner.name());
      listed.set_state(owner.state());
      listed.set_duration_ms((now - since) / std::chrono::milliseconds(1));
    }
  }
}

void ServiceMonitor::DescribePlan(TimePoint now, const MetadataImage& image, const Topic& topic,
                                  ServiceStatus& service) const {
  constexpr Duration kTimeToPrepare = std::chrono::minutes(5);
  const TopicState& state = topics_.at(topic.id);
  service.set_awaits_move_budget(state.awaits_budget);
  for (const int32_t index : state.oversized) {
    AddToPartitions(index, *service.mutable_oversized());
  }
  for (int32_t index = 0; index < std::ssize(state.last_standby); ++index) {
    // A partition without an owner is reported as such.
    if (now - state.last_standby[index] >= kTimeToPrepare &&
        !reports_.HasPreparedStandby({topic.id, index}) &&
        image.claims().Find(*topic.name, index) != nullptr) {
      AddToPartitions(index, *service.mutable_without_standby());
    }
  }
}

void ServiceMonitor::Describe(TimePoint now, const MetadataImage& image,
                              v1::DataPlaneStatus& status) const {
  constexpr int kMaxServices = 1'000;
  std::map<Uuid, Description> descriptions = DescribeNodes(now, image, status);
  int with_problem = 0;
  int without_problem = 0;
  for (const auto& [id, state] : topics_) {
    const Topic* topic = image.topics().Find(id);
    if (topic == nullptr) {
      continue;
    }
    ServiceStatus& service = descriptions[id].service;
    DescribePartitions(now, image, *topic, descriptions[id], status);
    DescribePlan(now, image, *topic, service);
    status.set_unassigned_partition_count(status.unassigned_partition_count() +
                                          topic->count(PartitionTrait::kLeaderless));
    status.set_service_unserved_count(status.service_unserved_count() + service.unserved_count());
    if (++(HasServiceProblem(service) ? with_problem : without_problem) > kMaxServices) {
      continue;
    }
    service.set_topic(*topic->name);
    service.set_partition_count(topic->partition_count());
    service.set_crash_count(state.crash_count);
    for (size_t cause = 0; cause < kMoveCauseCount; ++cause) {
      ServiceStatus::Moves& moves = *service.add_moves();
      moves.set_cause(std::string(kMoveCauseNames.at(cause)));
      moves.set_count(state.move_counts.at(cause));
    }
    *status.add_services() = std::move(service);
  }
}

}  // namespace kvorum::shards
