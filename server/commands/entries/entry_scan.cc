#include "server/commands/entries/entry_scan.h"

#include <string>
#include <utility>

#include "server/commands/entries/entries_commands.h"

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
  while (next_ != entries_.end() && window_.Contains(next_->key) && MayCheck()) {
    const StoredEntry* entry = next_->value.get();
    if (IsVisible(next_->key)) {
      ++next_;
      return entry;
    }
    SkipHidden(next_->key);
  }
  return nullptr;
}

const StoredEntry* EntryScan::Previous() {
  while (true) {
    const auto* last = entries_.FindLast(
        [this](const EntryKey& key) { return key < window_.start() || window_.Contains(key); });
    if (last == nullptr || !window_.Contains(last->key) || !MayCheck()) {
      return nullptr;
    }
    if (IsVisible(last->key)) {
      SkipKey(last->key.key);
      return last->value.get();
    }
    SkipHidden(last->key);
  }
}

bool EntryScan::MayCheck() {
  is_exhausted_ = checked_ >= kMaxCheckedKeys;
  return !is_exhausted_;
}

bool EntryScan::IsVisible(const EntryKey& key) {
  if (context_.viewer == nullptr) {
    return true;
  }
  ++checked_;
  return context_.viewer->Allows(needed_, v1::ACL_RESOURCE_TYPE_ENTRY,
                                 EntryResourceName(key.name_space, key.key));
}

std::optional<std::string> EntryScan::NextCandidate(const EntryKey& key) {
  ++checked_;
  const std::string name = EntryResourceName(key.name_space, key.key);
  const std::string_view prefix = std::string_view(name).substr(0, key.name_space.size() + 1);
  const auto next = context_.viewer->NextCandidate(needed_, v1::ACL_RESOURCE_TYPE_ENTRY, name);
  return next.has_value() && next->starts_with(prefix)
             ? std::optional<std::string>(next->substr(prefix.size()))
             : std::nullopt;
}

void EntryScan::SkipHidden(EntryKey key) {
  const auto skip_all = [this] { window_.LowerEnd(""); };
  const std::string name = EntryResourceName(key.name_space, key.key);
  if (const auto denied =
          context_.viewer->DeniedPrefix(needed_, v1::ACL_RESOURCE_TYPE_ENTRY, name)) {
    const size_t offset = key.name_space.size() + 1;
    return denied->size() <= offset ? skip_all() : SkipPrefix(denied->substr(offset));
  }
  SkipKey(key.key);
  const std::optional<std::string> next = NextCandidate(key);
  if (next == key.key) {
    return;  // only this key is denied
  }
  if (is_reverse_) {
    // Candidates can only be found forwards, so bisect for the last entry that has one before
    // `key`.
    const auto* last = entries_.FindLast([&](const EntryKey& earlier) {
      return earlier < window_.start() ||
             (window_.Contains(earlier) &&
              NextCandidate(earlier).value_or(std::string(key.key)) < key.key);
    });
    window_.LowerEnd(last != nullptr && window_.Contains(last->key) ? KeyAfter(last->key.key) : "");
  } else if (next.has_value()) {
    window_.RaiseStart(*next);
    next_ = entries_.lower_bound(window_.start());
  } else {
    skip_all();
  }
}

}  // namespace kvorum
