#include "server/metadata/entries/stored_entry.h"

#include <algorithm>
#include <string>

#include "server/metadata/entity_hash.h"

namespace kvorum {

StoredEntry::StoredEntry(const v1::EntryRecord& record)
    : hash_(EntityHash(v1::MetadataRecord::kEntry, record)),
      version_(record.version()),
      lock_number_(record.lock_number()),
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

void StoredEntry::ToRecord(v1::EntryRecord& record) const {
  record.Clear();
  record.mutable_namespace_()->assign(namespace_());
  record.mutable_key()->assign(key());
  record.mutable_session_id()->assign(session_id());
  record.mutable_value()->assign(value());
  record.set_version(version_);
  record.set_lock_number(lock_number_);
  if (has_owner_) {
    *record.mutable_owner() = owner();
  }
}

bool StoredEntry::Equals(const v1::EntryRecord& record) const {
  return version_ == record.version() && lock_number_ == record.lock_number() &&
         has_owner_ == record.has_owner() && owner_id_ == record.owner().broker_id() &&
         owner_epoch_ == record.owner().broker_epoch() && namespace_() == record.namespace_() &&
         key() == record.key() && session_id() == record.session_id() && value() == record.value();
}

}  // namespace kvorum
