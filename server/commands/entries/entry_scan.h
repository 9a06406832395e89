#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/commands/common/command.h"
#include "server/commands/entries/key_window.h"

namespace kvorum {

// A scan checks the permissions for at most this many keys, so that it cannot occupy the loop.
inline constexpr int64_t kMaxCheckedKeys = 50'000;

// Walks the entries of a window that the caller may see, in either direction. It borrows the
// query's context.
class EntryScan {
 public:
  // An entry is visible if the context's viewer may perform `needed` on it.
  EntryScan(const QueryContext& context, KeyWindow window, v1::AclOperation needed,
            bool is_reverse);

  // Returns null at the end, or if the scan is exhausted.
  const StoredEntry* Next() { return is_reverse_ ? Previous() : Following(); }
  // Returns true if the scan has stopped before its end because of kMaxCheckedKeys.
  bool is_exhausted() const { return is_exhausted_; }
  // These skip everything up to and including the key, or all keys with the prefix.
  void SkipKey(std::string_view key);
  void SkipPrefix(std::string_view prefix);

 private:
  using Entries = decltype(EntriesImage::entries);

  const StoredEntry* Following();
  const StoredEntry* Previous();
  // Returns false, and ends the scan, if no further key may be checked.
  bool MayCheck();
  bool IsVisible(const EntryKey& key);
  // Skips the hidden `key`, and the neighbors that the ACLs hide for the same reason.
  void SkipHidden(EntryKey key);
  // Returns the first key of the namespace from `key` on that an ACL may allow, if there is one.
  std::optional<std::string> NextCandidate(const EntryKey& key);

  const QueryContext& context_;
  const Entries& entries_;
  KeyWindow window_;
  v1::AclOperation needed_;
  bool is_reverse_;
  int64_t checked_ = 0;
  bool is_exhausted_ = false;
  Entries::const_iterator next_;  // unused in reverse, where the window shrinks instead
};

}  // namespace kvorum
