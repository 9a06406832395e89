#include "server/metadata/tenants/key_set.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/metadata/tenants/keyspace.h"

namespace kvorum::tenants {
namespace {

// Returns true if the end `end` is not below `other`. An empty end is above all others.
bool IsEndAtLeast(std::string_view end, std::string_view other) {
  return end.empty() || (!other.empty() && end >= other);
}

}  // namespace

void KeySet::Add(const KeyRange& range) {
  std::string start(range.key);
  std::string end = range.is_single() ? start + '\0' : std::string(range.end);
  if (range.is_unbounded()) {
    end.clear();
  }
  auto at = ends_.upper_bound(start);
  if (at != ends_.begin() && IsEndAtLeast(std::prev(at)->second, start)) {
    start = (--at)->first;
  }
  for (; at != ends_.end() && IsEndAtLeast(end, at->first); at = ends_.erase(at)) {
    if (!IsEndAtLeast(end, at->second)) {
      end = at->second;
    }
  }
  ends_.emplace_hint(at, std::move(start), std::move(end));
}

const std::string* KeySet::FindEnd(std::string_view key) const {
  const auto after = ends_.upper_bound(key);
  if (after == ends_.begin()) {
    return nullptr;
  }
  const std::string& end = std::prev(after)->second;
  return end.empty() || key < end ? &end : nullptr;
}

bool KeySet::Covers(const KeyRange& range) const {
  const std::string* end = FindEnd(range.key);
  return end != nullptr &&
         (range.is_single() || IsEndAtLeast(*end, range.is_unbounded() ? "" : range.end));
}

bool KeySet::Covers(const KeySet& other) const {
  return std::ranges::all_of(other.ends_, [this](const auto& range) {
    const std::string* end = FindEnd(range.first);
    return end != nullptr && IsEndAtLeast(*end, range.second);
  });
}

bool KeySet::CoversKeysOf(const Lease& lease) const {
  for (auto at = lease.keys.begin(); at != lease.keys.end();) {
    const std::string* end = FindEnd(at->key);
    if (end == nullptr || end->empty()) {
      return end != nullptr;
    }
    at = lease.keys.lower_bound(std::string_view(*end));
  }
  return true;
}

}  // namespace kvorum::tenants
