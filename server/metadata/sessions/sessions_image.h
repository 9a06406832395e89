#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/base/uuid.h"
#include "server/metadata/common/domain.h"
#include "server/metadata/entries/entries_image.h"

namespace kvorum {

// Sorts so that the queue of one lock is a contiguous range in arrival order.
struct QueuePlace {
  EntryKey lock;
  int64_t queued_offset = 0;

  friend constexpr auto operator<=>(const QueuePlace&, const QueuePlace&) = default;
};

// Client sessions and lock queues. They are private to controllers; subscribers see only the
// ephemeral entries, which include locks.
struct SessionsImage {
  using Record = std::shared_ptr<const v1::SessionRecord>;

  PersistentMap<Uuid, Record> sessions;
  PersistentMap<QueuePlace, Record> queues;  // keys point into the record's strings
  PersistentMap<std::string, size_t> count_by_principal;
  std::shared_ptr<const v1::LockNumberRecord> last_grant;  // null before the first such record
  uint64_t state_hash = 0;

  // Returns null if there is no such session or `session_id` is not a UUID.
  const v1::SessionRecord* Find(std::string_view session_id) const;
  // Returns null if no session waits for the lock.
  const v1::SessionRecord* FirstInQueue(const EntryKey& lock) const;
  size_t CountOf(std::string_view principal) const;
  // Returns the longest time to live that a session has had since level 12.
  int64_t longest_ttl_ms() const {
    return last_grant == nullptr ? 0 : last_grant->longest_ttl_ms();
  }

  // Forgets the longest time to live, to replay a downgrade. REQUIRES: longest_ttl_ms() != 0.
  void DropLongestTtl();

  void Replay(const v1::SessionRecord& record, Offset offset);
  void Replay(const v1::RemoveSessionRecord& record, Offset offset);
  void Replay(const v1::LockNumberRecord& record, Offset offset);

  // Yields the last grant and then the sessions in id order. Borrows the image.
  struct Cursor {
    const v1::LockNumberRecord* grant;
    MapCursor<decltype(sessions)> rest;

    bool Next(v1::MetadataRecord& record);
  };
  Cursor Records() const;
  std::string ToText() const;
};

inline bool IsWaiting(const v1::SessionRecord& session) { return !session.awaited_key().empty(); }
inline EntryKey AwaitedLock(const v1::SessionRecord& session) {
  return {session.awaited_namespace(), session.awaited_key()};
}

// Each session is one entity, and all lock numbers together are another.
EntityId EntityOf(const v1::SessionRecord& record);
EntityId EntityOf(const v1::RemoveSessionRecord& record);
EntityId EntityOf(const v1::LockNumberRecord& record);

}  // namespace kvorum
