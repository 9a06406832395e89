#include "tests/sim/checkers/store_checker.h"

#include <iterator>

#include "server/base/check.h"
#include "tests/sim/checkers/reference_model.h"

namespace kvorum::sim {

bool IsInRange(const v1::KeyRange& range, const std::string& name_space, const std::string& key) {
  return name_space == range.namespace_() && key.starts_with(range.prefix()) &&
         key >= range.start() && (range.end().empty() || key < range.end());
}

void StoreChecker::OnExpiringValue(const std::string& value, Duration ttl) {
  by_value_[value] = {world_.queue.now(), ttl};
}

void StoreChecker::CheckRanges(const v1::CommitRequest& transaction) const {
  for (const v1::Precondition& precondition : transaction.preconditions()) {
    if (!precondition.has_range()) {
      continue;
    }
    const v1::RangeState& seen = precondition.range();
    for (const auto& [name, versions] : versions_) {
      const auto later = versions.lower_bound(seen.position().offset());
      const int64_t read = later == versions.begin() ? 0 : std::prev(later)->second;
      KVORUM_CHECK(
          !IsInRange(seen.range(), name.first, name.second) || read == versions.rbegin()->second,
          "invariant 43 ModelAgrees: {} has changed since {}", name.second,
          seen.ShortDebugString());
    }
    world_.log.Hit(Mark::kRangeUnchanged);
  }
}

void StoreChecker::Take(const GhostBatch& batch, bool is_requested) {
  int64_t offset = batch.batch.base_offset.value();
  for (const v1::MetadataRecord& record : batch.records) {
    if (ReferenceModel::IsOwnKey(record.entry().key())) {
      const Name name(record.entry().namespace_(), record.entry().key());
      versions_[name][offset] = offset;
      expiring_.erase(name);
      if (const auto found = by_value_.find(record.entry().value()); found != by_value_.end()) {
        expiring_[name] = found->second;
      }
    } else if (ReferenceModel::IsOwnKey(record.remove_entry().key())) {
      const Name name(record.remove_entry().namespace_(), record.remove_entry().key());
      versions_[name][offset] = 0;
      if (!is_requested && expiring_.contains(name)) {
        CheckExpired(name);
      }
      expiring_.erase(name);
    }
    ++offset;
  }
}

void StoreChecker::CheckExpired(const Name& name) const {
  constexpr int64_t kMillion = 1'000'000;
  const Lifetime& lifetime = expiring_.at(name);
  const Duration promised = lifetime.ttl / (kMillion + world_.fastest_clock_ppm) * kMillion;
  KVORUM_CHECK(world_.queue.now() - lifetime.sent >= promised,
               "invariant 43 ModelAgrees: {} has expired before its time", name.second);
  world_.log.Hit(Mark::kEntryExpired);
}

}  // namespace kvorum::sim
