#include "server/metadata/tenants/key_version.h"

#include <algorithm>
#include <new>

#include "server/base/crc32c.h"

namespace kvorum::tenants {

uint64_t HashNumbers(std::initializer_list<uint64_t> numbers) {
  uint64_t hash = 0;
  for (const uint64_t number : numbers) {
    // The finalizer of SplitMix64.
    hash += number + 0x9e3779b97f4a7c15U;
    hash = (hash ^ (hash >> 30U)) * 0xbf58476d1ce4e5b9U;
    hash = (hash ^ (hash >> 27U)) * 0x94d049bb133111ebU;
    hash ^= hash >> 31U;
  }
  return hash;
}

KeyVersion::KeyVersion(std::string_view key, std::string_view value, const Fields& fields)
    : bytes_(sizeof(Head) + key.size() + value.size()) {
  char* data = bytes_.mutable_data();
  std::ranges::copy(value, std::ranges::copy(key, data + sizeof(Head)).out);
  const uint64_t seed = HashNumbers({static_cast<uint64_t>(fields.create_revision.value()),
                                     static_cast<uint64_t>(fields.mod_revision.value()),
                                     static_cast<uint64_t>(fields.version),
                                     static_cast<uint64_t>(fields.lease.value()),
                                     static_cast<uint64_t>(fields.index), key.size()});
  new (data) Head{fields, Hash64(bytes_.view().substr(sizeof(Head)), seed), key.size()};
}

KeyVersion::KeyVersion(const v1::TenantKey& record)
    : KeyVersion(record.key(), record.value(), FieldsOf(record)) {}

KeyVersion::Fields KeyVersion::FieldsOf(const v1::TenantKey& record) {
  return {Revision(record.create_revision()), Revision(record.mod_revision()), record.version(),
          LeaseId(record.lease()), record.index()};
}

void KeyVersion::ToRecord(v1::TenantKey& record) const {
  record.mutable_key()->assign(key());
  record.mutable_value()->assign(value());
  record.set_create_revision(fields().create_revision.value());
  record.set_mod_revision(fields().mod_revision.value());
  record.set_version(fields().version);
  record.set_lease(fields().lease.value());
  record.set_index(fields().index);
}

}  // namespace kvorum::tenants
