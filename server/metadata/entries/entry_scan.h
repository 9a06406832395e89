#pragma once

#include <string_view>

#include "server/metadata/command.h"
#include "server/metadata/entries/key_window.h"

namespace kvorum {

// Walks the entries of a window that the caller may see, in either direction. It borrows the
// query's context.
class EntryScan {
 public:
  // An entry is visible if the context's viewer may perform `needed` on it.
  EntryScan(const QueryContext& context, KeyWindow window, v1::AclOperation needed,
            bool is_reverse);

  // Returns null at the end.
  const StoredEntry* Next() { return is_reverse_ ? Previous() : Following(); }
  // These skip everything up to and including the key, or all keys with the prefix.
  void SkipKey(std::string_view key);
  void SkipPrefix(std::string_view prefix);

 private:
  using Entries = decltype(EntriesImage::entries);

  const StoredEntry* Following();
  const StoredEntry* Previous();
  bool IsVisible(const EntryKey& key) const;
  // Advances `at` to the first visible entry of the window. Returns false if there is none.
  bool FindVisible(Entries::const_iterator& at) const;

  const QueryContext& context_;
  const Entries& entries_;
  KeyWindow window_;
  v1::AclOperation needed_;
  bool is_reverse_;
  Entries::const_iterator next_;  // unused in reverse, where the window shrinks instead
};

}  // namespace kvorum
