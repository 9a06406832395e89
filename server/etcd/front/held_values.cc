#include "server/etcd/front/held_values.h"

#include "server/metadata/tenants/memory_use.h"

namespace kvorum::etcd {

HeldValues::HeldValues(const tenants::Keyspace& copy)
    : revision_(copy.revision()),
      total_(tenants::MemoryOfKeys(copy)),
      next_(tenants::Place::After(copy.revision())) {}

int64_t HeldValues::Measure(const tenants::Keyspace& current) {
  constexpr int kMaxChanges = 50'000;
  if (next_.revision < current.trimmed()) {
    return total_;
  }
  int64_t replaced = 0;
  auto at = current.changes().lower_bound(next_);
  for (int count = 0; at != current.changes().end() && count < kMaxChanges; ++at, ++count) {
    if (const tenants::KeyVersion& before = at->value.before;
        before && before.fields().mod_revision <= revision_) {
      replaced += tenants::MemoryOfKeys(before.charged_bytes(), /*keys=*/1, /*leases=*/0);
    }
  }
  const bool is_complete = at == current.changes().end();
  next_ = is_complete ? tenants::Place::After(current.revision()) : at->key;
  if (replaced > 0) {
    in_history_.emplace_back(is_complete ? current.revision() : next_.revision, replaced);
  }
  for (; !in_history_.empty() && in_history_.front().first < current.trimmed();
       in_history_.pop_front()) {
    held_ += in_history_.front().second;
  }
  return held_;
}

uint64_t Downloads::Begin() {
  const MutexLock lock(mutex_);
  return ++last_number_;
}

bool Downloads::MayHold(uint64_t download, int64_t memory, int64_t spare_memory) {
  const MutexLock lock(mutex_);
  int64_t sum = 0;
  for (auto at = held_.insert_or_assign(download, memory).first; at != held_.end(); ++at) {
    sum += at->second;
  }
  return memory == 0 || sum <= spare_memory;
}

void Downloads::End(uint64_t download) {
  const MutexLock lock(mutex_);
  held_.erase(download);
}

}  // namespace kvorum::etcd
