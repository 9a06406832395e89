#include "server/commands/partitions/partition_moves.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "server/commands/partitions/partition_change.h"
#include "server/commands/partitions/topic_settings.h"

namespace kvorum {
namespace {

// Partitions that one step of a sweep looks at, so that it never holds the loop up.
constexpr size_t kMaxLookedAtPerStep = 20'000;

void Append(std::optional<v1::MetadataRecord> record, std::vector<v1::MetadataRecord>& records) {
  if (record.has_value()) {
    records.push_back(*std::move(record));
  }
}

// Asks `decide` about the partitions of the topics that have some with the trait.
template <typename Decide>
SweepStep Sweep(const MetadataImage& image, PartitionTrait trait, const PartitionKey& from,
                size_t max_changes, Decide decide) {
  const auto& topics = image.topics().With(trait);
  SweepStep step;
  size_t looked_at = 0;
  for (auto it = topics.lower_bound(from.topic_id); it != topics.end(); ++it) {
    const Topic& topic = *image.topics().Find(it->key);
    const int32_t first = topic.id == from.topic_id ? from.index : 0;
    for (auto next = topic.partitions.From(first); next != topic.partitions.end(); ++next) {
      if (step.records.size() == max_changes || looked_at == kMaxLookedAtPerStep) {
        step.next = {topic.id, next->index};
        return step;
      }
      ++looked_at;
      Append(decide(topic, next->index, next->partition), step.records);
    }
  }
  step.is_done = true;
  return step;
}

// Changes the partitions on `leaving` for which `decide` returns a target.
template <typename Decide>
SweepStep Depart(const MetadataImage& image, BrokerId leaving, const PartitionKey& from,
                 size_t max_changes, Decide decide) {
  const ActiveBrokers active{.image = image, .leaving = leaving};
  SweepStep step{.is_done = true};
  image.topics().VisitHostedBy(leaving, from,
                               [&](const Topic& topic, int32_t index, const Partition& current) {
                                 const PartitionNow now{{topic.id, index}, current, topic};
                                 const std::optional<PartitionTarget> target = decide(now);
                                 if (!target.has_value()) {
                                   return true;
                                 }
                                 if (step.records.size() == max_changes) {
                                   step.next = now.key;
                                   step.is_done = false;
                                   return false;
                                 }
                                 Append(ChangePartition(now, *target, active), step.records);
                                 return true;
                               });
  return step;
}

}  // namespace

std::optional<PartitionTarget> LeaveIsr(const MetadataImage& image, const PartitionNow& now,
                                        BrokerId leaving, Departure departure) {
  const Partition& current = now.partition;
  const bool is_unclean = departure == Departure::kUnclean;
  if (!Contains(current.isr, leaving) && !(is_unclean && Contains(current.elr, leaving))) {
    return std::nullopt;
  }
  PartitionTarget target(current);
  target.isr = Without(current.isr, {leaving});
  if (is_unclean) {
    target.stopped_uncleanly = leaving;
  }
  if (IsUncleanElectionEnabled(image, now.topic)) {
    target.election = Election::kUnclean;
  }
  return target;
}

SweepStep RemoveFromIsrs(const MetadataImage& image, BrokerId leaving, Departure departure,
                         const PartitionKey& from, size_t max_changes) {
  return Depart(image, leaving, from, max_changes, [&](const PartitionNow& now) {
    // An exclusive partition follows its lease, so AssignOwners decides whether it moves.
    return now.topic.is_exclusive ? std::nullopt : LeaveIsr(image, now, leaving, departure);
  });
}

SweepStep RemoveDirectoriesFromIsrs(const MetadataImage& image, BrokerId broker,
                                    const std::vector<Uuid>& failed, const PartitionKey& from,
                                    size_t max_changes) {
  return Depart(image, broker, from, max_changes, [&](const PartitionNow& now) {
    return Contains(failed, now.partition.DirectoryOf(broker))
               ? LeaveIsr(image, now, broker, Departure::kUnclean)
               : std::nullopt;
  });
}

std::vector<v1::MetadataRecord> EndIncarnation(const MetadataImage& image, const Broker& broker,
                                               const std::vector<Uuid>& new_log_dirs,
                                               Departure departure) {
  // An unassigned replica was in the only directory, or in one of several that are all missing.
  const std::vector<Uuid>& old = broker.log_dirs;
  const bool keeps_none = std::find_first_of(old.begin(), old.end(), new_log_dirs.begin(),
                                             new_log_dirs.end()) == old.end();
  const bool is_known =
      old.size() == 1 ? old != new_log_dirs : !old.empty() && keeps_none && !new_log_dirs.empty();
  const Uuid implicit = image.kafka().is_enabled() && is_known ? old.front() : Uuid();
  const auto decide = [&](const PartitionNow& now) {
    const Uuid stored = now.partition.DirectoryOf(broker.id);
    const Uuid directory = stored.is_zero() ? implicit : stored;
    const bool is_missing = !directory.is_zero() && !Contains(new_log_dirs, directory);
    std::optional<PartitionTarget> target =
        LeaveIsr(image, now, broker.id, is_missing ? Departure::kUnclean : departure);
    if (directory != stored) {
      target = target.value_or(PartitionTarget(now.partition));
      target->directory = {broker.id, directory};
    }
    return target;
  };
  return Depart(image, broker.id, PartitionKey(), SIZE_MAX, decide).records;
}

std::vector<v1::MetadataRecord> RemoveFromIsrs(const MetadataImage& image, BrokerId leaving,
                                               Departure departure) {
  return RemoveFromIsrs(image, leaving, departure, PartitionKey(), SIZE_MAX).records;
}

std::vector<v1::MetadataRecord> ElectWhereLeaderless(const MetadataImage& image,
                                                     BrokerId arriving) {
  const ActiveBrokers active{.image = image, .arriving = arriving};
  std::vector<v1::MetadataRecord> records;
  const auto& hosted = image.topics().hosted;
  for (const auto& [topic_id, nothing] : image.topics().With(PartitionTrait::kLeaderless)) {
    if (!hosted.Contains(HostedTopic{arriving, topic_id})) {
      continue;
    }
    const Topic& topic = *image.topics().Find(topic_id);
    topic.partitions.VisitHostedBy(arriving, 0, [&](int32_t index, const Partition& current) {
      if (current.leader != kNoLeader) {
        return true;
      }
      PartitionTarget target(current);
      if (IsUncleanElectionEnabled(image, topic)) {
        target.election = Election::kUnclean;
      }
      Append(ChangePartition({{topic.id, index}, current, topic}, target, active), records);
      return true;
    });
  }
  return records;
}

SweepStep PreferMostComplete(const MetadataImage& image, BrokerId broker, const PartitionKey& from,
                             size_t max_changes, const FindMostComplete& find) {
  const ActiveBrokers active{.image = image};
  SweepStep step{.is_done = true};
  image.topics().VisitHostedBy(
      broker, from, [&](const Topic& topic, int32_t index, const Partition& current) {
        const PartitionKey key{topic.id, index};
        if (step.records.size() == max_changes) {
          step.next = key;
          step.is_done = false;
          return false;
        }
        if (current.leader == kNoLeader && current.isr.empty() && current.elr.empty()) {
          PartitionTarget target(current);
          target.most_complete = find(key, current.last_known_leader);
          Append(ChangePartition({key, current, topic}, target, active), step.records);
        }
        return true;
      });
  return step;
}

std::vector<v1::MetadataRecord> MoveLeadersAway(const MetadataImage& image, BrokerId draining) {
  const ActiveBrokers active{.image = image, .draining = draining};
  std::vector<v1::MetadataRecord> records;
  const auto visit = [&](const Topic& topic, int32_t index, const Partition& current) {
    if (current.leader == draining) {
      Append(ChangePartition({{topic.id, index}, current, topic}, PartitionTarget(current), active),
             records);
    }
    return true;
  };
  image.topics().VisitHostedBy(draining, PartitionKey(), visit);
  return records;
}

SweepStep BalanceLeaders(const MetadataImage& image, const PartitionKey& from, size_t max_changes) {
  const ActiveBrokers active{.image = image};
  return Sweep(image, PartitionTrait::kNotPreferredLeader, from, max_changes,
               [&](const Topic& topic, int32_t index,
                   const Partition& current) -> std::optional<v1::MetadataRecord> {
                 const BrokerId preferred = current.replicas.front();
                 if (current.leader == preferred || active.IsDrained(preferred)) {
                   return std::nullopt;
                 }
                 PartitionTarget target(current);
                 target.election = Election::kPreferred;
                 auto record = ChangePartition({{topic.id, index}, current, topic}, target, active);
                 const bool is_preferred =
                     record.has_value() && record->partition_change().leader() == preferred.value();
                 return is_preferred ? std::move(record) : std::nullopt;
               });
}

SweepStep ElectUncleanly(const MetadataImage& image, const PartitionKey& from, size_t max_changes) {
  const ActiveBrokers active{.image = image};
  return Sweep(image, PartitionTrait::kLeaderless, from, max_changes,
               [&](const Topic& topic, int32_t index,
                   const Partition& current) -> std::optional<v1::MetadataRecord> {
                 if (current.leader != kNoLeader || !IsUncleanElectionEnabled(image, topic)) {
                   return std::nullopt;
                 }
                 PartitionTarget target(current);
                 target.election = Election::kUnclean;
                 return ChangePartition({{topic.id, index}, current, topic}, target, active);
               });
}

}  // namespace kvorum
