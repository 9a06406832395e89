#include "server/metadata/tenants/range_reader.h"

#include <limits>
#include <utility>

#include "server/base/check.h"

namespace kvorum::tenants {
namespace {

constexpr Place kLastPlace{std::numeric_limits<Revision>::max(), 0};

}  // namespace

RangeReader::RangeReader(const Keyspace& keyspace, const KeyRange& range, Place place,
                         std::string_view after)
    : keyspace_(keyspace),
      range_(range),
      place_(place),
      live_(after.empty() ? keyspace.keys().lower_bound(range.key)
                          : keyspace.keys().upper_bound(after)) {
  if (place.revision <= keyspace.revision()) {
    deleted_ = keyspace.deletions().lower_bound(after.empty() ? std::pair(range.key, Place())
                                                              : std::pair(after, kLastPlace));
  }
}

bool RangeReader::Next() {
  const Keyspace::Deletions& deletions = keyspace_.deletions();
  const bool has_live = live_ != keyspace_.keys().end();
  const bool has_deleted = deleted_ != deletions.end();
  if (!has_live && !has_deleted) {
    return false;
  }
  key_ = !has_deleted || (has_live && live_->key <= deleted_->key.first) ? live_->key
                                                                         : deleted_->key.first;
  if (!range_.Reaches(key_)) {
    return false;
  }
  ++steps_;
  version_ = nullptr;
  next_change_.reset();
  if (has_live && live_->key == key_) {
    version_ = &live_->value;
    ++live_;
  }
  if (has_deleted && deleted_->key.first == key_) {
    // The first later deletion ends the life of the key that the place can see.
    if (const auto first = deletions.lower_bound(std::pair(key_, place_));
        first != deletions.end() && first->key.first == key_) {
      version_ = &first->value;
      next_change_ = first->key.second;
    }
    deleted_ = deletions.lower_bound(std::pair(key_, kLastPlace));
    steps_ += 2;
  }
  for (; version_ != nullptr && version_->place() >= place_ && steps_ < max_steps_; ++steps_) {
    next_change_ = version_->place();
    const Change* change = keyspace_.changes().Find(*next_change_);
    KVORUM_CHECK(change != nullptr, "a read at revision {} needs the trimmed revision {}",
                 place_.revision, next_change_->revision);
    version_ = change->before ? &change->before : nullptr;
  }
  return steps_ < max_steps_;
}

}  // namespace kvorum::tenants
