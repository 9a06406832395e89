#include "server/etcd/front/held_values.h"

#include <algorithm>

#include "server/etcd/front/calls.h"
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

void LimitSnapshotMemory(Context& context) {
  int64_t held = 0;
  for (const Download& download : context.downloads) {
    held += download.held_memory;
  }
  while (held > context.member.spare_memory) {
    const auto oldest = std::ranges::find_if(
        context.downloads, [](const Download& download) { return download.held_memory > 0; });
    held -= oldest->held_memory;
    oldest->call->shared_from_this()->Finish(absl::ResourceExhaustedError(
        "kvorum: the snapshot was ended, because its old values no longer fit into this member's "
        "memory; save it over a faster connection"));
  }
}

}  // namespace kvorum::etcd
