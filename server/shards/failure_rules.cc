#include "server/shards/failure_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "server/commands/brokers/leases.h"

namespace kvorum::shards {
namespace {

constexpr size_t kMaxRememberedCrashes = 10'000;

std::string IdentityOfNode(const Broker* broker, const v1::LeaseRecord& lease) {
  if (broker == nullptr || !broker->is_ephemeral || broker->endpoints.empty()) {
    return std::to_string(lease.broker_id());
  }
  const v1::Endpoint& endpoint = broker->endpoints.front();
  return fmt::format("{}\n{}\n{}:{}", lease.principal(), broker->name, endpoint.host(),
                     endpoint.port());
}

// Returns the range of one topic in a container that is ordered by PartitionKey.
template <typename Container>
auto KeysOfTopic(Container& container, const Uuid& topic_id) {
  return std::pair(container.lower_bound({topic_id, 0}),
                   container.upper_bound({topic_id, std::numeric_limits<int32_t>::max()}));
}

}  // namespace

// --- leases ---

NodeHistory& FailureRules::AddNode(TimePoint now, const MetadataImage& image,
                                   const v1::LeaseRecord& lease) {
  const BrokerId id(lease.broker_id());
  return nodes_[BrokerEpoch(lease.broker_epoch())] = {
             .id = id,
             .name = NameOfNode(image, id),
             .principal = lease.principal(),
             .identity = IdentityOfNode(FindHolder(image, lease), lease),
             .service = fmt::format("{}", fmt::join(lease.topics(), " ")),
             .lease = std::chrono::milliseconds(lease.duration_ms()),
             .since = now,
             .last_renewal = now};
}

void FailureRules::Adopt(TimePoint now, const MetadataImage& image, const v1::LeaseRecord& lease) {
  const BrokerEpoch epoch(lease.broker_epoch());
  NodeHistory& node = AddNode(now, image, lease);
  node.since = now - kMemory - node.lease;
  node.is_adopted = true;
  for (const Claim* claim : image.claims().OfLease(epoch)) {
    node.opened[{claim->topic_id, claim->partition}] = node.since;
  }
  newest_[node.identity] = epoch;
}

std::optional<BrokerEpoch> FailureRules::Register(TimePoint now, const MetadataImage& image,
                                                  const v1::LeaseRecord& lease) {
  const BrokerEpoch epoch(lease.broker_epoch());
  ForgetOldCrashes(now);
  NodeHistory& node = AddNode(now, image, lease);
  std::optional<BrokerEpoch> replaced;
  if (const auto newest = newest_.find(node.identity);
      newest != newest_.end() && !nodes_.at(newest->second).is_excused) {
    replaced = newest->second;
    AddCrash(now, image, *replaced, nodes_.at(*replaced));
    nodes_.at(*replaced).is_replaced = true;
  }
  newest_[node.identity] = epoch;
  bool has_crashed = false;
  for (Crash& crash : crashes_) {
    if (crash.identity == node.identity) {
      crash.has_returned = has_crashed = true;
      probations_.reset();
    }
  }
  node.is_stranger = !has_crashed && now < ProbationEnd(node);
  return replaced;
}

void FailureRules::NoteCrash(TimePoint now, const MetadataImage& image, BrokerEpoch lease,
                             bool is_witnessed) {
  ForgetOldCrashes(now);
  if (const NodeHistory& node = nodes_.at(lease); !node.is_replaced && !node.is_excused) {
    AddCrash(now, image, lease, node);
  }
  for (Crash& crash : crashes_) {
    crash.is_witnessed |= is_witnessed && crash.lease == lease;
  }
}

void FailureRules::NoteFailure(TimePoint now, const MetadataImage& image, BrokerEpoch lease,
                               const std::vector<PartitionKey>& declined) {
  nodes_.at(lease).pending.insert(declined.begin(), declined.end());
  NoteCrash(now, image, lease, /*is_witnessed=*/true);
  Excuse(lease);
}

bool FailureRules::MustAwaitExpiry(BrokerEpoch lease) const {
  const NodeHistory& node = nodes_.at(lease);
  return std::ranges::any_of(node.pending,
                             [this](const auto& key) { return suspects_.IsUntried(key); }) ||
         std::ranges::any_of(node.opened, [this](const auto& open) {
           return suspects_.IsUntried(open.first, open.second);
         });
}

void FailureRules::Remove(BrokerEpoch lease) {
  const auto newest = newest_.find(nodes_.at(lease).identity);
  if (newest != newest_.end() && newest->second == lease) {
    newest_.erase(newest);
  }
  nodes_.erase(lease);
}

const NodeHistory* FailureRules::Find(BrokerEpoch lease) const {
  const auto found = nodes_.find(lease);
  return found == nodes_.end() ? nullptr : &found->second;
}

void FailureRules::ForgetTopic(const Uuid& topic_id) {
  suspects_.ForgetTopic(topic_id);
  const auto broken = KeysOfTopic(broken_, topic_id);
  broken_.erase(broken.first, broken.second);
  for (auto& [epoch, node] : nodes_) {
    const auto pending = KeysOfTopic(node.pending, topic_id);
    node.pending.erase(pending.first, pending.second);
    const auto opened = KeysOfTopic(node.opened, topic_id);
    node.opened.erase(opened.first, opened.second);
  }
}

// --- renewals ---

FailureRules::Changes FailureRules::NoteRenewal(TimePoint now, const MetadataImage& image,
                                                BrokerEpoch lease, Renewal renewal) {
  ForgetOldCrashes(now);
  NodeHistory& node = nodes_.at(lease);
  const bool was_failing = node.is_failing();
  const bool had_nothing = node.opened.empty();
  Changes changes;
  node.last_renewal = now;
  node.pending = std::move(renewal.pending);
  node.pending.insert(renewal.pending_standbys.begin(), renewal.pending_standbys.end());
  UpdateOpened(now, renewal.open, node, changes);
  if (!renewal.declined.empty()) {
    ++node.failed_attempts;
    node.is_proven = false;
  }
  for (const PartitionKey& partition : renewal.declined) {
    // A failed standby or move says nothing about a partition that its owner still serves.
    const Topic& topic = *image.topics().Find(partition.topic_id);
    const Claim* claim = image.claims().Find(*topic.name, partition.index);
    const NodeHistory* owner = claim == nullptr ? nullptr : Find(claim->lease);
    if (!node.opened.empty() && (owner == nullptr || !owner->opened.contains(partition))) {
      broken_.insert(partition);
    }
  }
  node.is_proven |= !node.opened.empty();
  changes.affects_plan |= node.is_failing() != was_failing || (node.opened.empty() && !had_nothing);
  changes.affects_plan |= suspects_.NoteService(now, node.opened, node.lease);
  changes.affects_plan |= EndStrangersProbation(now, node);
  return changes;
}

void FailureRules::UpdateOpened(TimePoint now, const std::vector<PartitionKey>& open,
                                NodeHistory& node, Changes& changes) {
  auto known = node.opened.begin();
  const auto close_known = [&] {
    changes.closed.push_back(known->first);
    known = node.opened.erase(known);
  };
  for (const PartitionKey& partition : open) {
    while (known != node.opened.end() && known->first < partition) {
      close_known();
    }
    if (known != node.opened.end() && known->first == partition) {
      ++known;
      continue;
    }
    node.opened.emplace_hint(known, partition, now);
    node.failed_attempts = 0;
    changes.opened.push_back(partition);
    changes.affects_plan |= broken_.erase(partition) > 0;
  }
  while (known != node.opened.end()) {
    close_known();
  }
}

bool FailureRules::EndStrangersProbation(TimePoint now, NodeHistory& node) {
  if (!node.is_stranger || now < ProbationEnd(node)) {
    return false;
  }
  node.is_stranger = false;
  for (Crash& crash : crashes_) {
    crash.has_returned |= crash.service == node.service;
  }
  probations_.reset();
  return true;
}

// --- crashes ---

void FailureRules::AddCrash(TimePoint now, const MetadataImage& image, BrokerEpoch lease,
                            const NodeHistory& node) {
  std::set<PartitionKey> held = node.pending;
  for (const auto& [partition, opened] : node.opened) {
    held.insert(partition);
  }
  const bool was_trial = std::ranges::any_of(held, [this](const PartitionKey& key) {
    return suspects_.IsSuspect(key) || suspects_.CrashCount(key) > 2;
  });
  const bool has_returned = std::ranges::any_of(crashes_, [&node](const Crash& crash) {
    return crash.has_returned && crash.identity == node.identity;
  });
  crashes_.push_back({.lease = lease,
                      .id = node.id,
                      .principal = node.principal,
                      .identity = node.identity,
                      .service = node.service,
                      .time = now,
                      .life = std::max(node.last_renewal - node.since, node.lease),
                      .was_trial = was_trial,
                      .has_returned = has_returned,
                      .blamed = suspects_.NoteCrash(now, image, held, node.pending)});
  probations_.reset();
}

bool FailureRules::Withdraw(BrokerId id, BrokerEpoch lease, std::string_view principal) {
  const auto is_same = [&](const auto& known) {
    return known.id == id && (known.principal.empty() || known.principal == principal);
  };
  bool was_replaced = false;
  if (const auto node = nodes_.find(lease); node != nodes_.end() && is_same(node->second)) {
    was_replaced = std::exchange(node->second.is_replaced, false);
  }
  const auto crash = std::ranges::find(crashes_, lease, &Crash::lease);
  if (crash == crashes_.end() || crash->is_witnessed || !is_same(*crash)) {
    return was_replaced;
  }
  suspects_.Withdraw(crash->blamed);
  crashes_.erase(crash);
  probations_.reset();
  return true;
}

void FailureRules::ForgetOldCrashes(TimePoint now) {
  while (!crashes_.empty() &&
         (crashes_.front().time + kMemory <= now || crashes_.size() > kMaxRememberedCrashes)) {
    crashes_.pop_front();
    probations_.reset();
  }
}

// --- probation ---

void FailureRules::Probation::Add(const Crash& crash) {
  if (!crash.was_trial && ++crash_count > 1 && crash.life < kLongestProbation) {
    length = std::clamp(2 * crash.life, length, kLongestProbation);
  }
}

const FailureRules::Probations& FailureRules::probations() const {
  if (!probations_.has_value()) {
    probations_ = Probations();
    for (const Crash& crash : crashes_) {
      probations_->by_identity[crash.identity].Add(crash);
      if (!crash.has_returned) {
        probations_->of_strangers[crash.service].Add(crash);
      }
    }
  }
  return *probations_;
}

TimePoint FailureRules::ProbationEnd(const NodeHistory& node) const {
  const Probations& all = probations();
  if (const auto own = all.by_identity.find(node.identity); own != all.by_identity.end()) {
    return node.since + own->second.length;
  }
  const auto shared = all.of_strangers.find(node.service);
  return node.since + (shared == all.of_strangers.end() ? Duration() : shared->second.length);
}

}  // namespace kvorum::shards
