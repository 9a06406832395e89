#include "server/metadata/sessions/sessions_image.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"

namespace kvorum {
namespace {

// Removes a session from the state hash and the indexes.
void ForgetSession(const v1::SessionRecord& session, SessionsImage& image) {
  image.state_hash -= EntityHash(v1::MetadataRecord::kSession, session);
  if (const size_t count = image.CountOf(session.principal()); count > 1) {
    image.count_by_principal.Insert(session.principal(), count - 1);
  } else {
    image.count_by_principal.Erase(session.principal());
  }
  if (IsWaiting(session)) {
    image.queues.Erase(QueuePlace{AwaitedLock(session), session.queued_offset()});
  }
}

}  // namespace

const v1::SessionRecord* SessionsImage::Find(std::string_view session_id) const {
  const std::optional<Uuid> id = Uuid::Parse(session_id);
  const Record* found = id.has_value() ? sessions.Find(*id) : nullptr;
  return found == nullptr ? nullptr : found->get();
}

const v1::SessionRecord* SessionsImage::FirstInQueue(const EntryKey& lock) const {
  const auto first = queues.lower_bound(QueuePlace{lock, 0});
  return first != queues.end() && first->key.lock == lock ? first->value.get() : nullptr;
}

size_t SessionsImage::CountOf(std::string_view principal) const {
  const size_t* count = count_by_principal.Find(principal);
  return count == nullptr ? 0 : *count;
}

void SessionsImage::Replay(const v1::SessionRecord& record, Offset offset) {
  const std::optional<Uuid> id = Uuid::Parse(record.session_id());
  KVORUM_CHECK(id.has_value(), "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(record.ttl_ms() > 0, "offset {}: {}", offset, record.ShortDebugString());
  const auto added = std::make_shared<const v1::SessionRecord>(record);
  if (const std::optional<Record> before = sessions.Exchange(*id, added)) {
    ForgetSession(**before, *this);
  }
  state_hash += EntityHash(v1::MetadataRecord::kSession, record);
  count_by_principal.Insert(record.principal(), CountOf(record.principal()) + 1);
  if (IsWaiting(record)) {
    const bool is_new = queues.Insert({AwaitedLock(*added), added->queued_offset()}, added);
    KVORUM_CHECK(is_new, "offset {}: the place is taken: {}", offset, record.ShortDebugString());
  }
}

void SessionsImage::Replay(const v1::RemoveSessionRecord& record, Offset offset) {
  const v1::SessionRecord* session = Find(record.session_id());
  KVORUM_CHECK(session != nullptr, "offset {}: no such session: {}", offset,
               record.ShortDebugString());
  ForgetSession(*session, *this);
  sessions.Erase(*Uuid::Parse(record.session_id()));
}

void SessionsImage::Replay(const v1::LockNumberRecord& record, Offset offset) {
  if (last_grant != nullptr) {
    KVORUM_CHECK(record.lock_number() > last_grant->lock_number() ||
                     (record.lock_number() == last_grant->lock_number() &&
                      record.longest_ttl_ms() > last_grant->longest_ttl_ms()),
                 "offset {}: lock number {} after {}", offset, record.lock_number(),
                 last_grant->lock_number());
    state_hash -= EntityHash(v1::MetadataRecord::kLockNumber, *last_grant);
  }
  last_grant = std::make_shared<const v1::LockNumberRecord>(record);
  state_hash += EntityHash(v1::MetadataRecord::kLockNumber, record);
}

void SessionsImage::DropLongestTtl() {
  auto without = std::make_shared<v1::LockNumberRecord>(*last_grant);
  without->clear_longest_ttl_ms();
  state_hash += EntityHash(v1::MetadataRecord::kLockNumber, *without) -
                EntityHash(v1::MetadataRecord::kLockNumber, *last_grant);
  last_grant = std::move(without);
}

bool SessionsImage::Cursor::Next(v1::MetadataRecord& record) {
  if (grant == nullptr) {
    return rest.Next(record);
  }
  *record.mutable_lock_number() = *std::exchange(grant, nullptr);
  return true;
}

SessionsImage::Cursor SessionsImage::Records() const {
  const auto write = [](const auto& session, v1::MetadataRecord& record) {
    *record.mutable_session() = *session.value;
  };
  return {last_grant.get(), {sessions, write}};
}

std::string SessionsImage::ToText() const {
  std::string text =
      last_grant == nullptr ? "" : fmt::format("  lock_number {}\n", last_grant->lock_number());
  for (const auto& [id, session] : sessions) {
    text += fmt::format("  session {}\n", session->ShortDebugString());
  }
  return text;
}

EntityId EntityOf(const v1::SessionRecord& record) {
  return Hash64(record.session_id(), v1::MetadataRecord::kSession);
}
EntityId EntityOf(const v1::RemoveSessionRecord& record) {
  return Hash64(record.session_id(), v1::MetadataRecord::kSession);
}
EntityId EntityOf(const v1::LockNumberRecord& /*record*/) {
  return Hash64("", v1::MetadataRecord::kLockNumber);
}

}  // namespace kvorum
