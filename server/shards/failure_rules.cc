#include "server/shards/failure_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "server/metadata/claims/leases.h"

namespace kvorum::shards {
namespace {

constexpr size_t kMaxRememberedCrashes = 10'000;
constexpr size_t kMaxBlamesPerPartition = 64;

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
    AddCrash(now, *replaced, nodes_.at(*replaced));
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
    AddCrash(now, lease, node);
  }
  for (Crash& crash : crashes_) {
    crash.is_witnessed |= is_witnessed && crash.lease == lease;
  }
  for (const Claim* claim : image.claims().OfLease(lease)) {
    if (image.topics().Find(claim->topic_id) != nullptr) {
      orphaned_.insert({claim->topic_id, claim->partition});
    }
  }
}

bool FailureRules::MustAwaitExpiry(TimePoint now, BrokerEpoch lease) const {
  const NodeHistory& node = nodes_.at(lease);
  return now - node.lease < node.last_inheritance;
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
  const auto blames = KeysOfTopic(blames_, topic_id);
  blames_.erase(blames.first, blames.second);
  for (std::set<PartitionKey>* partitions : {&broken_, &orphaned_}) {
    const auto [first, end] = KeysOfTopic(*partitions, topic_id);
    partitions->erase(first, end);
  }
  suspect_counts_.erase(topic_id);
  for (auto& [epoch, node] : nodes_) {
    const auto pending = KeysOfTopic(node.pending, topic_id);
    node.pending.erase(pending.first, pending.second);
    const auto opened = KeysOfTopic(node.opened, topic_id);
    node.opened.erase(opened.first, opened.second);
  }
}

// --- renewals ---

FailureRules::Changes FailureRules::NoteRenewal(TimePoint now, BrokerEpoch lease, Renewal renewal) {
  ForgetOldCrashes(now);
  NodeHistory& node = nodes_.at(lease);
  const bool was_failing = node.is_failing();
  const bool had_nothing = node.opened.empty();
  Changes changes;
  node.last_renewal = now;
  node.pending = std::move(renewal.pending);
  if (std::ranges::any_of(node.pending, [&](const auto& key) { return orphaned_.contains(key); })) {
    node.last_inheritance = now;
  }
  node.pending.insert(renewal.pending_standbys.begin(), renewal.pending_standbys.end());
  UpdateOpened(now, renewal.open, node, changes);
  for (const PartitionKey& partition : renewal.declined) {
    node.has_failed = true;
    node.is_proven = false;
    if (!node.opened.empty()) {
      broken_.insert(partition);
    }
  }
  node.is_proven |= !node.opened.empty();
  changes.affects_plan |= node.is_failing() != was_failing || (node.opened.empty() && !had_nothing);
  changes.affects_plan |= ConfirmService(now, node);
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
    node.has_failed = false;
    changes.opened.push_back(partition);
    changes.affects_plan |= broken_.erase(partition) > 0;
    if (orphaned_.erase(partition) > 0) {
      node.last_inheritance = now;
    }
  }
  while (known != node.opened.end()) {
    close_known();
  }
}

bool FailureRules::ConfirmService(TimePoint now, NodeHistory& node) {
  if (node.has_served && blames_.empty()) {
    return false;
  }
  bool affects_plan = false;
  for (const auto& [partition, opened] : node.opened) {
    if (now < opened + node.lease) {
      continue;
    }
    if (!std::exchange(node.has_served, true)) {
      affects_plan |= !blames_.empty();  // it can try suspects now
    }
    const auto blames = blames_.find(partition);
    if (blames == blames_.end()) {
      continue;
    }
    // An owner from before the crash has not shown that the partition can be loaded.
    if (const Blame& last = blames->second.back();
        opened > last.last_renewal || now >= last.time + kMemory) {
      affects_plan |= IsSuspect(partition);
      blames_.erase(blames);
    }
  }
  return affects_plan;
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

void FailureRules::AddCrash(TimePoint now, BrokerEpoch lease, const NodeHistory& node) {
  std::set<PartitionKey> fresh = node.pending;
  for (const auto& [partition, opened] : node.opened) {
    if (opened > node.last_renewal - node.lease) {
      fresh.insert(partition);
    }
  }
  std::set<PartitionKey> tried;
  std::ranges::copy_if(fresh, std::inserter(tried, tried.end()),
                       [&](const PartitionKey& partition) { return IsOnTrial(partition, node); });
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
                      .was_trial = !tried.empty(),
                      .has_returned = has_returned,
                      .blamed = {fresh.begin(), fresh.end()}});
  probations_.reset();
  std::set<Uuid> topics;
  for (const PartitionKey& partition : fresh) {
    std::vector<Blame>& blames = blames_[partition];
    if (blames.size() == kMaxBlamesPerPartition) {
      blames.erase(blames.begin());
    }
    blames.push_back({lease, now, node.last_renewal,
                      node.has_served && tried.contains(partition) ? tried.size() : 0});
    topics.insert(partition.topic_id);
  }
  for (const Uuid& topic_id : topics) {
    const auto [first, end] = KeysOfTopic(blames_, topic_id);
    suspect_counts_[topic_id] = static_cast<size_t>(
        std::count_if(first, end, [](const auto& entry) { return entry.second.size() >= 2; }));
  }
  if (fresh.empty() && !blames_.empty() && AreMostOnProbation(now, node)) {
    // The release is at fault, and not the partitions.
    for (const Crash& crash : crashes_) {
      if (crash.service == node.service) {
        std::ranges::for_each(crash.blamed, [this](const PartitionKey& key) { Clear(key); });
      }
    }
  }
}

bool FailureRules::AreMostOnProbation(TimePoint now, const NodeHistory& crashed) const {
  int total = 1;
  int on_probation = 1;
  for (const auto& [epoch, node] : nodes_) {
    if (&node != &crashed && node.service == crashed.service && !node.is_replaced &&
        now < node.late_at()) {
      ++total;
      on_probation += now < ProbationEnd(node) ? 1 : 0;
    }
  }
  return 2 * on_probation > total;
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
  for (const PartitionKey& partition : crash->blamed) {
    if (const auto blames = blames_.find(partition); blames != blames_.end()) {
      std::erase_if(blames->second, [lease](const Blame& blame) { return blame.lease == lease; });
      if (blames->second.empty()) {
        blames_.erase(blames);
      }
    }
  }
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

// --- suspects ---

int FailureRules::CrashCount(const PartitionKey& partition) const {
  const auto blames = blames_.find(partition);
  return blames == blames_.end() ? 0 : static_cast<int>(blames->second.size());
}

std::vector<PartitionKey> FailureRules::Suspects() const {
  std::vector<PartitionKey> suspects;
  for (const auto& [partition, blames] : blames_) {
    if (blames.size() >= 2) {
      suspects.push_back(partition);
    }
  }
  return suspects;
}

bool FailureRules::IsOnTrial(const PartitionKey& partition, const NodeHistory& node) const {
  if (!IsSuspect(partition)) {
    return false;
  }
  const auto opened = node.opened.find(partition);
  return opened == node.opened.end() || (opened->second > blames_.at(partition).back().time &&
                                         node.last_renewal < opened->second + node.lease);
}

size_t FailureRules::TrialSize(const PartitionKey& suspect) const {
  size_t group = suspect_counts_.at(suspect.topic_id);
  for (const Blame& blame : blames_.at(suspect)) {
    group = blame.trial_size > 0 ? std::min(group, blame.trial_size) : group;
  }
  return std::max<size_t>((group + 3) / 4, 1);
}

TimePoint FailureRules::ParkingEnd(const PartitionKey& partition) const {
  TimePoint end = TimePoint::min();
  if (const auto blames = blames_.find(partition); blames != blames_.end()) {
    Duration length = kFirstParking;
    for (const Blame& blame : blames->second) {
      if (blame.trial_size == 1) {
        end = blame.time + std::exchange(length, std::min(2 * length, kLongestParking));
      }
    }
  }
  return end;
}

}  // namespace kvorum::shards
