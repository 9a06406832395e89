#include "server/metadata/entries/entries_image.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/make_change.h"

namespace kvorum {
namespace {

void AddUsage(PersistentMap<std::string, EntryUsage>& usage, std::string_view name_space,
              const EntryUsage& change) {
  EntryUsage* known = usage.FindMutable(name_space);
  if (known == nullptr) {
    usage.Insert(std::string(name_space), change);
  } else if (known->count + change.count == 0) {
    usage.Erase(name_space);
  } else {
    *known = {known->count + change.count, known->bytes + change.bytes};
  }
}

// `sign` is 1 for an added entry and -1 for a removed one.
void CountEntry(const StoredEntry& record, int64_t sign, EntriesImage& image) {
  const EntryUsage change{sign, sign * record.size_bytes()};
  AddUsage(image.usage, record.namespace_(), change);
  if (record.lock_number() != 0) {
    AddUsage(image.lock_usage, record.namespace_(), change);
  }
  if (!record.session_id().empty()) {
    const int64_t name_bytes = std::ssize(record.namespace_()) + std::ssize(record.key());
    AddUsage(image.session_usage, record.session_id(), {sign, sign * name_bytes});
  }
  image.total = {image.total.count + change.count, image.total.bytes + change.bytes};
}

// The two halves of every change of an entry: hash, usage and owner.
void Add(const EntriesImage::Record& record, EntriesImage& image) {
  image.state_hash += record->hash();
  CountEntry(*record, 1, image);
  if (record->expires_at() != 0) {
    image.expiring.Insert({record->expires_at(), {record->namespace_(), record->key()}}, record);
  }
  if (record->has_owner()) {
    image.owned.Insert(
        OwnedEntryKey{BrokerId{record->owner().broker_id()}, {record->namespace_(), record->key()}},
        record);
  }
  if (!record->session_id().empty()) {
    image.by_session.Insert({record->session_id(), {record->namespace_(), record->key()}}, record);
  }
  if (record->lock_number() != 0) {
    image.locks.Insert({record->namespace_(), record->key()}, record);
  }
}

void Forget(const StoredEntry& record, EntriesImage& image) {
  image.state_hash -= record.hash();
  CountEntry(record, -1, image);
  if (record.expires_at() != 0) {
    image.expiring.Erase(
        ExpiringEntryKey{record.expires_at(), {record.namespace_(), record.key()}});
  }
  if (record.has_owner()) {
    image.owned.Erase(
        OwnedEntryKey{BrokerId{record.owner().broker_id()}, {record.namespace_(), record.key()}});
  }
  if (!record.session_id().empty()) {
    image.by_session.Erase(
        SessionEntryKey{record.session_id(), {record.namespace_(), record.key()}});
  }
  if (record.lock_number() != 0) {
    image.locks.Erase(EntryKey{record.namespace_(), record.key()});
  }
}

std::string OwnerText(const StoredEntry& record) {
  if (record.has_owner()) {
    return fmt::format(" owner={} owner_epoch={}", record.owner().broker_id(),
                       record.owner().broker_epoch());
  }
  return record.session_id().empty()
             ? ""
             : fmt::format(" session={} lock_number={}", record.session_id(), record.lock_number());
}

template <typename Record>
v1::ThingChange ChangeOfEntry(const Record& record, v1::ThingChange::Effect effect) {
  v1::ThingChange change = MakeChange(v1::THING_KIND_ENTRY, effect, record.key());
  change.set_namespace_(record.namespace_());
  return change;
}

}  // namespace

void EntriesImage::Replay(const v1::EntryRecord& record, Offset offset, const BrokersImage& brokers,
                          const EntriesImage* twin) {
  KVORUM_CHECK(!record.key().empty(), "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(record.version() > 0, "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(record.version() <= offset.value(), "offset {}: {}", offset,
               record.ShortDebugString());
  if (record.has_owner()) {
    const Broker* owner = brokers.Find(BrokerId{record.owner().broker_id()});
    KVORUM_CHECK(owner != nullptr, "offset {}: no such owner: {}", offset,
                 record.ShortDebugString());
    KVORUM_CHECK(owner->epoch == BrokerEpoch{record.owner().broker_epoch()},
                 "offset {}: the owner's epoch is {}: {}", offset, owner->epoch,
                 record.ShortDebugString());
    KVORUM_CHECK(!owner->is_fenced, "offset {}: the owner is fenced: {}", offset,
                 record.ShortDebugString());
  }
  const Record* known =
      twin == nullptr ? nullptr : twin->entries.Find(EntryKey{record.namespace_(), record.key()});
  const Record added = known != nullptr && (*known)->Equals(record)
                           ? *known
                           : std::make_shared<const StoredEntry>(record);
  const auto current = entries.Exchange(EntryKey{added->namespace_(), added->key()}, added);
  if (current.has_value()) {
    KVORUM_CHECK(added->version() > (*current)->version(), "offset {}: {} over version {}", offset,
                 record.ShortDebugString(), (*current)->version());
    Forget(**current, *this);
  }
  Add(added, *this);
}

void EntriesImage::Replay(const v1::RemoveEntryRecord& record, Offset offset) {
  const StoredEntry* current = Find(record.key(), record.namespace_());
  KVORUM_CHECK(current != nullptr, "offset {}: no such key: {}", offset, record.ShortDebugString());
  Forget(*current, *this);
  entries.Erase(EntryKey{record.namespace_(), record.key()});
}

void EntriesImage::DropStats() {
  const auto before = entries;
  v1::EntryRecord record;
  for (const auto& [key, entry] : before) {
    entry->ToRecord(record);
    if (HasStats(record)) {
      ClearStats(record);
      const Record plain = std::make_shared<const StoredEntry>(record);
      Forget(*entry, *this);
      entries.Insert(EntryKey{plain->namespace_(), plain->key()}, plain);
      Add(plain, *this);
    }
  }
}

void EntriesImage::CheckOwnsNothing(BrokerId broker, Offset offset) const {
  KVORUM_CHECK(CountOwnedEntries(*this, broker) == 0,
               "offset {}: the session of broker {} ends before {} of its ephemeral entries",
               offset, broker, CountOwnedEntries(*this, broker));
}

std::vector<const StoredEntry*> EntriesImage::OfSession(std::string_view session_id) const {
  std::vector<const StoredEntry*> found;
  for (auto at = by_session.lower_bound(SessionEntryKey{session_id, {}});
       at != by_session.end() && at->key.session_id == session_id; ++at) {
    found.push_back(at->value.get());
  }
  return found;
}

size_t CountOwnedEntries(const EntriesImage& image, BrokerId owner) {
  size_t count = 0;
  for (auto at = image.owned.lower_bound(OwnedEntryKey{owner, {}});
       at != image.owned.end() && at->key.owner == owner; ++at) {
    ++count;
  }
  return count;
}

EntriesImage::Cursor EntriesImage::Records() const {
  return {entries, [](const auto& entry, v1::MetadataRecord& record) {
            entry.value->ToRecord(*record.mutable_entry());
          }};
}

std::string EntriesImage::ToText() const {
  std::string text;
  for (const auto& [key, record] : entries) {
    text += fmt::format("  entry {}{}{} version={} bytes={}{}\n", key.name_space,
                        key.name_space.empty() ? "" : ":", key.key, record->version(),
                        record->value().size(), OwnerText(*record));
  }
  return text;
}

EntityId EntityOf(const v1::EntryRecord& record) {
  return Hash64(record.key(), Hash64(record.namespace_(), v1::MetadataRecord::kEntry));
}
EntityId EntityOf(const v1::RemoveEntryRecord& record) {
  return Hash64(record.key(), Hash64(record.namespace_(), v1::MetadataRecord::kEntry));
}

v1::ThingChange ChangeOf(const v1::EntryRecord& record) {
  return ChangeOfEntry(record, v1::ThingChange::EFFECT_SET);
}
v1::ThingChange ChangeOf(const v1::RemoveEntryRecord& record) {
  return ChangeOfEntry(record, v1::ThingChange::EFFECT_REMOVED);
}

}  // namespace kvorum
