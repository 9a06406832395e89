#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/metadata/brokers/brokers_image.h"
#include "server/metadata/common/domain.h"
#include "server/metadata/entries/stored_entry.h"

namespace kvorum {

// Ordered so that a namespace is a range, and a prefix of keys within it, too.
struct EntryKey {
  std::string_view name_space;
  std::string_view key;

  friend constexpr auto operator<=>(const EntryKey&, const EntryKey&) = default;
};

// An entry that lives with a broker's session. One broker's are a range.
struct OwnedEntryKey {
  BrokerId owner;
  EntryKey entry;

  friend constexpr auto operator<=>(const OwnedEntryKey&, const OwnedEntryKey&) = default;
};

// The same of a client's session.
struct SessionEntryKey {
  std::string_view session_id;
  EntryKey entry;

  friend constexpr auto operator<=>(const SessionEntryKey&, const SessionEntryKey&) = default;
};

// Orders the entries with a time to live by their deadline.
struct ExpiringEntryKey {
  int64_t expires_at = 0;
  EntryKey entry;

  friend constexpr auto operator<=>(const ExpiringEntryKey&, const ExpiringEntryKey&) = default;
};

// What a namespace holds.
struct EntryUsage {
  int64_t count = 0;
  int64_t bytes = 0;  // of keys and values
};

// The users' own keys and values.
struct EntriesImage {
  using Record = std::shared_ptr<const StoredEntry>;

  // Keys view the record's own texts, which live as long as the node.
  PersistentMap<EntryKey, Record> entries;
  PersistentMap<OwnedEntryKey, Record> owned;
  PersistentMap<SessionEntryKey, Record> by_session;
  PersistentMap<EntryKey, Record> locks;
  PersistentMap<std::string, EntryUsage> usage;  // of namespaces that have entries
  PersistentMap<std::string, EntryUsage> lock_usage;  // the part of `usage` that is locks
  // By session id. Its bytes are those of the namespaces and keys, without the values.
  PersistentMap<std::string, EntryUsage> session_usage;
  PersistentMap<ExpiringEntryKey, Record> expiring;
  EntryUsage total;
  uint64_t state_hash = 0;

  // The record that wrote `key`, or nullptr.
  const StoredEntry* Find(std::string_view key, std::string_view name_space = {}) const {
    const auto* found = entries.Find(EntryKey{name_space, key});
    return found == nullptr ? nullptr : found->get();
  }

  // Those that live with a client's session, by namespace and key. O(result + log).
  std::vector<const StoredEntry*> OfSession(std::string_view session_id) const;

  EntryUsage UsageOfSession(std::string_view session_id) const {
    const EntryUsage* found = session_usage.Find(session_id);
    return found == nullptr ? EntryUsage() : *found;
  }

  // `brokers`: as they are at this record. An owner is registered and unfenced.
  // If `twin` holds the same entry, both images share it.
  void Replay(const v1::EntryRecord& record, Offset offset, const BrokersImage& brokers,
              const EntriesImage* twin = nullptr);
  void Replay(const v1::RemoveEntryRecord& record, Offset offset);
  // Removes the statistics of all entries, to replay a downgrade below level 10. O(n log n).
  void DropStats();
  // A session never ends before what lives with it: REQUIRES that nothing does.
  void CheckOwnsNothing(BrokerId broker, Offset offset) const;

  using Cursor = MapCursor<decltype(entries)>;
  Cursor Records() const;
  std::string ToText() const;
};

// An entry.
EntityId EntityOf(const v1::EntryRecord& record);
EntityId EntityOf(const v1::RemoveEntryRecord& record);

v1::ThingChange ChangeOf(const v1::EntryRecord& record);
v1::ThingChange ChangeOf(const v1::RemoveEntryRecord& record);

// How many entries live with the broker's session. O(result + log).
size_t CountOwnedEntries(const EntriesImage& image, BrokerId owner);

}  // namespace kvorum
