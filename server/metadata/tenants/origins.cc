#include "server/metadata/tenants/origins.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"

namespace kvorum::tenants {

Origin::Origin(const v1::TenantOrigin& record)
    : time_ms_(record.time_ms()), caller_(record.address().size() + 1 + record.user().size()) {
  char* end = std::ranges::copy(record.address(), caller_.mutable_data()).out;
  *end = '\n';
  std::ranges::copy(record.user(), end + 1);
}

uint64_t Origin::Hash(Revision revision) const {
  return Hash64(caller_.view(), HashNumbers({static_cast<uint64_t>(revision.value()),
                                             static_cast<uint64_t>(time_ms_)}));
}

void Origin::ToRecord(v1::TenantOrigin& record) const {
  const std::string_view caller = caller_.view();
  const size_t separator = caller.find('\n');
  record.set_time_ms(time_ms_);
  record.mutable_address()->assign(caller.substr(0, separator));
  record.mutable_user()->assign(caller.substr(separator + 1));
}

int64_t Origins::oldest_time_ms() const {
  return trimmed_time_ms_ != 0 || by_revision_.empty() ? trimmed_time_ms_
                                                       : by_revision_.front().value.time_ms();
}

std::optional<Revision> Origins::RevisionAt(int64_t time_ms, Revision newest) const {
  if (empty() || time_ms < oldest_time_ms()) {
    return std::nullopt;
  }
  if (by_revision_.empty()) {
    return newest;
  }
  // The revision `found` is not later than the time, and all from `end` on are.
  Revision found = by_revision_.front().key - 1;
  for (Revision end = newest + 1; found + 1 < end;) {
    const Revision middle = found + (end - found) / 2;
    if (const auto next = by_revision_.lower_bound(middle);
        next != by_revision_.end() && next->value.time_ms() <= time_ms) {
      found = next->key;
    } else {
      end = middle;
    }
  }
  return found;
}

void Origins::Add(Revision revision, const v1::TenantOrigin& record) {
  Origin origin(record);
  bytes_ += origin.charged_bytes();
  hash_ += origin.Hash(revision);
  const bool is_new = by_revision_.Insert(revision, std::move(origin));
  KVORUM_CHECK(is_new, "the revision {} has two origins", revision);
}

void Origins::Load(const v1::TenantContentRecord& record) {
  for (const v1::TenantOrigin& origin : record.origins()) {
    Add(Revision(origin.revision()), origin);
  }
  if (record.trimmed_time_ms() != 0) {
    trimmed_time_ms_ = record.trimmed_time_ms();
  }
}

void Origins::DropThrough(Revision revision) {
  while (!by_revision_.empty() && by_revision_.front().key <= revision) {
    const auto& oldest = by_revision_.front();
    trimmed_time_ms_ = oldest.value.time_ms();
    bytes_ -= oldest.value.charged_bytes();
    hash_ -= oldest.value.Hash(oldest.key);
    by_revision_.EraseFront();
  }
}

}  // namespace kvorum::tenants
