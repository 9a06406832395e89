#include "server/shards/suspects.h"

#include <algorithm>
#include <cmath>
#include <iterator>

namespace kvorum::shards {
namespace {

constexpr int kCrashesToPark = 6;
// From this score on, the next leader learns of a partition even between two of its crashes.
constexpr int kCrashesToRemember = 3;
// A partition is parked only if its score is this far above those of the others on its node.
constexpr double kLeadToPark = 2;

}  // namespace

void Suspects::Record::Park(TimePoint now) {
  parking = std::clamp(2 * parking, kFirstParking, kLongestParking);
  parking_end = now + parking;
}

std::vector<PartitionKey> Suspects::NoteCrash(TimePoint now, const MetadataImage& image,
                                              const std::set<PartitionKey>& held,
                                              const std::set<PartitionKey>& pending) {
  // A trial narrows the search only if its crash does not count against the partitions that the
  // node was already serving.
  const bool was_trial =
      std::ranges::any_of(held, [this](const PartitionKey& key) { return IsSuspect(key); });
  std::vector<PartitionKey> blamed;
  std::ranges::copy_if(held, std::back_inserter(blamed), [&](const PartitionKey& key) {
    return !was_trial || IsSuspect(key) || pending.contains(key);
  });
  LowerScores(image, held, blamed);
  std::vector<double> scores;
  scores.reserve(blamed.size());
  for (const PartitionKey& key : blamed) {
    scores.push_back(++records_[key].score);
  }
  std::ranges::sort(scores);
  const auto count_above = [&scores](double score) {
    return static_cast<size_t>(scores.end() - std::ranges::upper_bound(scores, score));
  };
  for (const PartitionKey& key : blamed) {
    Record& record = records_.at(key);
    record.last_crash = now;
    record.has_passed = false;
    record.group_size = count_above(record.score - 1);
    if (CrashCount(key) >= kCrashesToPark && count_above(record.score - kLeadToPark) == 1) {
      record.Park(now);
    }
  }
  return blamed;
}

// If a release makes all nodes crash, a partition is on a crashing node as often as that node's
// share says. Subtracting twice that share keeps its score low.
void Suspects::LowerScores(const MetadataImage& image, const std::set<PartitionKey>& held,
                           const std::vector<PartitionKey>& blamed) {
  std::map<Uuid, double> shares;
  for (const PartitionKey& key : held) {
    if (const Topic* topic = image.topics().Find(key.topic_id)) {
      shares[key.topic_id] += 1.0 / topic->partition_count();
    }
  }
  for (const auto& [topic_id, share] : shares) {
    auto next = records_.lower_bound({topic_id, 0});
    while (next != records_.end() && next->first.topic_id == topic_id) {
      Record& record = next->second;
      if (record.parking == Duration::zero() && !std::ranges::binary_search(blamed, next->first)) {
        record.score -= std::min(2 * share, 1.0);
      }
      next = record.score <= 0 ? records_.erase(next) : std::next(next);
    }
  }
}

void Suspects::Withdraw(const std::vector<PartitionKey>& blamed) {
  for (const PartitionKey& key : blamed) {
    if (const auto found = records_.find(key); found != records_.end()) {
      found->second.parking_end = TimePoint::min();
      if (--found->second.score <= 0) {
        records_.erase(found);
      }
    }
  }
}

bool Suspects::NoteService(TimePoint now, const std::map<PartitionKey, TimePoint>& opened,
                           Duration lease) {
  bool has_cleared = false;
  for (auto next = opened.begin(); next != opened.end() && !records_.empty(); ++next) {
    const auto found = records_.find(next->first);
    if (found == records_.end() || now < found->second.parking_end) {
      continue;
    }
    const Duration served = now - std::max(next->second, found->second.last_crash);
    if (served >= lease) {
      has_cleared |= IsSuspect(next->first);
      found->second.has_passed = true;
    }
    if (served >= std::max(kLongestDelayOfCrash, lease)) {
      has_cleared |= CrashCount(next->first) >= kCrashesToRemember;
      records_.erase(found);
    }
  }
  return has_cleared;
}

void Suspects::AdoptParking(TimePoint now, const PartitionKey& partition) {
  (records_[partition] = {.score = kCrashesToPark, .last_crash = now}).Park(now);
}

void Suspects::Adopt(TimePoint now, const PartitionKey& partition, int crash_count) {
  if (crash_count >= kCrashesToPark) {
    AdoptParking(now, partition);
  } else if (crash_count > 0) {
    records_[partition] = {.score = static_cast<double>(crash_count), .last_crash = now};
  }
}

std::map<int32_t, int> Suspects::OfTopic(TimePoint now, const Uuid& topic_id) const {
  std::map<int32_t, int> counts;
  for (auto next = records_.lower_bound({topic_id, 0});
       next != records_.end() && next->first.topic_id == topic_id; ++next) {
    if (IsSuspect(next->first) || CrashCount(next->first) >= kCrashesToRemember) {
      counts[next->first.index] = now < next->second.parking_end
                                      ? kCrashesToPark
                                      : std::min(CrashCount(next->first), kCrashesToPark - 1);
    }
  }
  return counts;
}

void Suspects::ForgetTopic(const Uuid& topic_id) {
  std::erase_if(records_, [&](const auto& entry) { return entry.first.topic_id == topic_id; });
}

int Suspects::CrashCount(const PartitionKey& partition) const {
  const auto found = records_.find(partition);
  return found == records_.end() ? 0 : static_cast<int>(std::lround(found->second.score));
}

bool Suspects::IsUntried(const PartitionKey& partition, TimePoint since) const {
  const auto found = records_.find(partition);
  return found != records_.end() && !found->second.has_passed && since >= found->second.last_crash;
}

std::vector<PartitionKey> Suspects::All() const {
  std::vector<PartitionKey> suspects;
  for (const auto& [key, record] : records_) {
    if (IsSuspect(key)) {
      suspects.push_back(key);
    }
  }
  return suspects;
}

// Two crashes in a row are too common to keep partitions waiting for.
size_t Suspects::TrialSize(const PartitionKey& suspect, size_t node_count) const {
  const size_t parts = std::max<size_t>(node_count, 2);
  return CrashCount(suspect) <= 2 ? SIZE_MAX
                                  : (records_.at(suspect).group_size + parts - 1) / parts;
}

TimePoint Suspects::ParkingEnd(const PartitionKey& partition) const {
  const auto found = records_.find(partition);
  return found == records_.end() ? TimePoint::min() : found->second.parking_end;
}

}  // namespace kvorum::shards
