#include "server/metadata/entries/entry_scan.h"

#include <string>
#include <utility>

#include "server/metadata/entries/entries_commands.h"

namespace kvorum {

EntryScan::EntryScan(const QueryContext& context, KeyWindow window, v1::AclOperation needed,
                     bool is_reverse)
    : context_(context),
      entries_(context.image.entries().entries),
      window_(std::move(window)),
      needed_(needed),
      is_reverse_(is_reverse),
      next_(entries_.lower_bound(window_.start())) {}

void EntryScan::SkipKey(std::string_view key) {
  if (is_reverse_) {
    window_.LowerEnd(std::string(key));
  } else {
    window_.RaiseStart(KeyAfter(key));
    next_ = entries_.lower_bound(window_.start());
  }
}

void EntryScan::SkipPrefix(std::string_view prefix) {
  if (is_reverse_) {
    window_.LowerEnd(std::string(prefix));
  } else {
    window_.RaiseStart(KeyAfterPrefix(prefix));
    next_ = entries_.lower_bound(window_.start());
  }
}

const StoredEntry* EntryScan::Following() {
  if (!FindVisible(next_)) {
    return nullptr;
  }
  const StoredEntry* entry = next_->value.get();
  ++next_;
  return entry;
}

const StoredEntry* EntryScan::Previous() {
  const auto* last = entries_.FindLast(
      [this](const EntryKey& key) { return key < window_.start() || window_.Contains(key); });
  if (last != nullptr && window_.Contains(last->key) && !IsVisible(last->key)) {
    // Hidden entries can only be skipped forwards, so bisect for the last visible one.
    last = entries_.FindLast([this](const EntryKey& key) {
      auto at = entries_.lower_bound(key);
      return key < window_.start() || FindVisible(at);
    });
  }
  if (last == nullptr || !window_.Contains(last->key)) {
    return nullptr;
  }
  SkipKey(last->key.key);
  return last->value.get();
}

bool EntryScan::IsVisible(const EntryKey& key) const {
  return context_.viewer == nullptr ||
         context_.viewer->Allows(needed_, v1::ACL_RESOURCE_TYPE_ENTRY,
                                 EntryResourceName(key.name_space, key.key));
}

bool EntryScan::FindVisible(Entries::const_iterator& at) const {
  const auto is_inside = [&] { return at != entries_.end() && window_.Contains(at->key); };
  while (is_inside() && !IsVisible(at->key)) {
    ++at;
    if (!is_inside()) {
      break;
    }
    const std::string_view name_space = at->key.name_space;
    const std::string prefix = EntryResourceName(name_space, "");
    const std::string name = EntryResourceName(name_space, at->key.key);
    const auto from = context_.viewer->NextCandidate(needed_, v1::ACL_RESOURCE_TYPE_ENTRY, name);
    at = from.has_value() && from->starts_with(prefix)
             ? entries_.lower_bound(EntryKey{name_space, from->substr(prefix.size())})
             : entries_.end();
  }
  return is_inside();
}

}  // namespace kvorum
