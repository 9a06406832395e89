#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "kvorum/v1/metadata.pb.h"
#include "server/base/time.h"
#include "tests/sim/checkers/ghost_log.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// Checks the part of invariant 43 that needs the past of DomainClient's entries: a range's
// precondition held, and no entry expired early. Owned by ModelChecker.
class StoreChecker {
 public:
  explicit StoreChecker(World& world) : world_(world) {}

  // Notes that `value` is about to be sent with a time to live.
  void OnExpiringValue(const std::string& value, Duration ttl);
  // Call it for a committed transaction, before Take.
  void CheckRanges(const v1::CommitRequest& transaction) const;
  // `is_requested` is false for a batch that the controller has written of its own accord.
  void Take(const GhostBatch& batch, bool is_requested);

 private:
  using Name = std::pair<std::string, std::string>;  // namespace and key
  struct Lifetime {
    TimePoint sent;
    Duration ttl{};
  };

  void CheckExpired(const Name& name) const;

  World& world_;
  std::map<Name, std::map<int64_t, int64_t>> versions_;  // by offset; 0 after a deletion
  std::map<std::string, Lifetime> by_value_;
  std::map<Name, Lifetime> expiring_;
};

// Returns true if the key is in the range. It shares no code with the product.
bool IsInRange(const v1::KeyRange& range, const std::string& name_space, const std::string& key);

}  // namespace kvorum::sim
