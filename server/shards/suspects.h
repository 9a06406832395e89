#pragma once

#include <chrono>
#include <map>
#include <set>
#include <vector>

#include "server/base/time.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::shards {

// Finds the partitions that crash their nodes, as those that consecutive crashes have in common
// (metadata rule X11). A partition's score rises by one with each crash of a node that has it, and
// falls with the crashes of other nodes. Owned by FailureRules; loop thread only. Deterministic.
class Suspects {
 public:
  // A partition is forgotten once one node has served it for this long since its last crash.
  static constexpr Duration kLongestDelayOfCrash = std::chrono::minutes(3);
  static constexpr Duration kFirstParking = std::chrono::minutes(2);
  static constexpr Duration kLongestParking = std::chrono::minutes(10);

  // Counts the crash of a node that had `held`, and was loading those in `pending`. Returns the
  // partitions whose scores have risen.
  std::vector<PartitionKey> NoteCrash(TimePoint now, const MetadataImage& image,
                                      const std::set<PartitionKey>& held,
                                      const std::set<PartitionKey>& pending);
  // Takes back a result of NoteCrash.
  void Withdraw(const std::vector<PartitionKey>& blamed);
  // Notes that a node with this lease still serves its partitions, which it has opened at the given
  // times. Returns true if that has cleared a suspect, or changed the result of OfTopic.
  bool NoteService(TimePoint now, const std::map<PartitionKey, TimePoint>& opened, Duration lease);
  // Continues a parking that an earlier leader has begun.
  void AdoptParking(TimePoint now, const PartitionKey& partition);
  // Continues from an item of an earlier leader's OfTopic.
  void Adopt(TimePoint now, const PartitionKey& partition, int crash_count);
  void Forget(const PartitionKey& partition) { records_.erase(partition); }
  void ForgetTopic(const Uuid& topic_id);

  // Returns the partition's score as a number of crashes.
  int CrashCount(const PartitionKey& partition) const;
  // Returns true if a node that gets the partition at `since` would be the first to serve it for a
  // lease after a crash.
  bool IsUntried(const PartitionKey& partition, TimePoint since = kNever) const;
  bool IsSuspect(const PartitionKey& partition) const {
    return CrashCount(partition) >= 2 && IsUntried(partition);
  }
  std::vector<PartitionKey> All() const;
  // Returns the crash counts of the topic's suspects, and of its partitions that have crashed
  // often. Only parked ones have the highest count.
  std::map<int32_t, int> OfTopic(TimePoint now, const Uuid& topic_id) const;
  // Returns how many suspects each of `node_count` nodes may try at once, including this one.
  size_t TrialSize(const PartitionKey& suspect, size_t node_count) const;
  // Returns the end of the partition's parking, which is in the past if it is not parked.
  TimePoint ParkingEnd(const PartitionKey& partition) const;

 private:
  struct Record {
    double score = 0;
    TimePoint last_crash{};
    size_t group_size = 1;    // the partitions of that crash whose scores were about as high
    bool has_passed = false;  // a node has served it for a lease since then
    Duration parking{};       // the length of its last parking
    TimePoint parking_end = TimePoint::min();

    void Park(TimePoint now);
  };

  void LowerScores(const MetadataImage& image, const std::set<PartitionKey>& held,
                   const std::vector<PartitionKey>& blamed);

  std::map<PartitionKey, Record> records_;
};

}  // namespace kvorum::shards
