#include "client/stored_entry.h"

namespace kvorum::client {

StoredEntry StoredEntryOf(const v1::Entry& entry) {
  const v1::EntryStats& stats = entry.stats();
  return {.key = entry.key(),
          .value = entry.value(),
          .version = entry.version(),
          .created_version = stats.created_version(),
          .write_count = stats.write_count(),
          .created_ms = stats.created_ms(),
          .modified_ms = stats.modified_ms(),
          .expires = entry.has_expires_in(),
          .expires_in = entry.has_expires_in()
                            ? std::optional(std::chrono::seconds(entry.expires_in().seconds()))
                            : std::nullopt,
          .lock_token = entry.lock_number()};
}

StoredEntry StoredEntryOf(const v1::EntryRecord& record) {
  const int64_t created = record.created_version();
  return {.key = record.key(),
          .value = record.value(),
          .version = record.version(),
          .created_version = created == 0 ? record.version() : created,
          .write_count = record.rewrite_count() + 1,
          .created_ms = record.created_ms(),
          .modified_ms = record.modified_ms(),
          .expires = record.expires_at() != 0,
          .lock_token = record.lock_number()};
}

}  // namespace kvorum::client
