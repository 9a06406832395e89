#include "server/metadata/entries/stored_entry.h"

#include <algorithm>
#include <string>

#include "server/metadata/common/entity_hash.h"

namespace kvorum {

StoredEntry::StoredEntry(const v1::EntryRecord& record)
    : hash_(EntityHash(v1::MetadataRecord::kEntry, record)),
      version_(record.version()),
      lock_number_(record.lock_number()),
      created_version_(record.created_version()),
      rewrite_count_(record.rewrite_count()),
      created_ms_(record.created_ms()),
      modified_ms_(record.modified_ms()),
      expires_at_(record.expires_at()),
      owner_epoch_(record.owner().broker_epoch()),
      owner_id_(record.owner().broker_id()),
      namespace_size_(static_cast<uint32_t>(record.namespace_().size())),
      key_size_(static_cast<uint32_t>(record.key().size())),
      session_id_size_(static_cast<uint32_t>(record.session_id().size())),
      value_size_(static_cast<uint32_t>(record.value().size())),
      has_owner_(record.has_owner()) {
  // NOLINTNEXTLINE(modernize-avoid-c-arrays)
  text_ = std::make_unique_for_overwrite<char[]>(size_t{namespace_size_} + key_size_ +
                                                 session_id_size_ + value_size_);
  char* next = text_.get();
  for (const std::string* part :
       {&record.namespace_(), &record.key(), &record.session_id(), &record.value()}) {
    next = std::ranges::copy(*part, next).out;
  }
}

v1::EntryOwner StoredEntry::owner() const {
  v1::EntryOwner owner;
  owner.set_broker_id(owner_id_);
  owner.set_broker_epoch(owner_epoch_);
  return owner;
}

v1::EntryStats StoredEntry::stats() const {
  v1::EntryStats stats;
  stats.set_created_version(created_version());
  stats.set_write_count(write_count());
  stats.set_created_ms(created_ms_);
  stats.set_modified_ms(modified_ms_);
  return stats;
}

void StoredEntry::ToRecord(v1::EntryRecord& record) const {
  record.Clear();
  record.mutable_namespace_()->assign(namespace_());
  record.mutable_key()->assign(key());
  record.mutable_session_id()->assign(session_id());
  record.mutable_value()->assign(value());
  record.set_version(version_);
  record.set_lock_number(lock_number_);
  record.set_created_version(created_version_);
  record.set_rewrite_count(rewrite_count_);
  record.set_created_ms(created_ms_);
  record.set_modified_ms(modified_ms_);
  record.set_expires_at(expires_at_);
  if (has_owner_) {
    *record.mutable_owner() = owner();
  }
}

bool StoredEntry::Equals(const v1::EntryRecord& record) const {
  return version_ == record.version() && lock_number_ == record.lock_number() &&
         created_version_ == record.created_version() && rewrite_count_ == record.rewrite_count() &&
         created_ms_ == record.created_ms() && modified_ms_ == record.modified_ms() &&
         expires_at_ == record.expires_at() && has_owner_ == record.has_owner() &&
         owner_id_ == record.owner().broker_id() && owner_epoch_ == record.owner().broker_epoch() &&
         namespace_() == record.namespace_() && key() == record.key() &&
         session_id() == record.session_id() && value() == record.value();
}

v1::EntryStats StatsOf(const v1::EntryRecord& record) {
  v1::EntryStats stats;
  stats.set_created_version(record.created_version() == 0 ? record.version()
                                                          : record.created_version());
  stats.set_write_count(record.rewrite_count() + 1);
  stats.set_created_ms(record.created_ms());
  stats.set_modified_ms(record.modified_ms());
  return stats;
}

bool HasStats(const v1::EntryRecord& record) {
  return record.created_version() != 0 || record.rewrite_count() != 0 || record.created_ms() != 0 ||
         record.modified_ms() != 0;
}

void ClearStats(v1::EntryRecord& record) {
  record.clear_created_version();
  record.clear_rewrite_count();
  record.clear_created_ms();
  record.clear_modified_ms();
}

}  // namespace kvorum
