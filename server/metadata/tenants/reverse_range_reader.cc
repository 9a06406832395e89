#include "server/metadata/tenants/reverse_range_reader.h"

#include <algorithm>

#include "server/metadata/tenants/range_reader.h"

namespace kvorum::tenants {

bool ReverseRangeReader::Next() {
  const auto is_ahead = [this](std::string_view key) {
    return key_.empty() ? range_.Reaches(key) : key < key_;
  };
  const Keyspace::Keys::Entry* live = keyspace_.keys().FindLast(is_ahead);
  std::string_view next = live == nullptr ? std::string_view() : live->key;
  if (place_.revision <= keyspace_.revision()) {
    if (const Keyspace::Landmarks::Entry* landmark =
            keyspace_.landmarks().FindLast([&](const auto& key) { return is_ahead(key.first); })) {
      next = std::max(next, landmark->key.first);
    }
  }
  if (next.empty() || next < range_.key) {
    return false;
  }
  key_ = next;
  work_ += WorkOfSearch(key_);
  if (live != nullptr && live->key == key_ && live->value.place() < place_) {
    version_ = &live->value;
    return true;
  }
  RangeReader past(keyspace_, {key_, {}}, place_);
  version_ = past.Next() ? past.version() : nullptr;
  work_ += WorkOfSearch(key_) + past.work();
  return true;
}

}  // namespace kvorum::tenants
