#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "kvorum/v1/record.pb.h"
#include "server/base/crc32c.h"

namespace kvorum {

// An entity's share in the state hash: of the record that would create it as it is, under the
// number of its kind, so that equal bytes of two kinds differ. Records hold no maps, so their
// encoding is the same on every node.
template <typename Record>
uint64_t EntityHash(v1::MetadataRecord::RecordCase kind, const Record& record) {
  std::array<uint8_t, 1024> buffer;  // saves an allocation for most records
  const size_t size = record.ByteSizeLong();
  if (size > buffer.size()) {
    return Hash64(record.SerializeAsString(), static_cast<uint64_t>(kind));
  }
  static_cast<void>(record.SerializeWithCachedSizesToArray(buffer.data()));
  return Hash64({reinterpret_cast<const char*>(buffer.data()), size}, static_cast<uint64_t>(kind));
}

}  // namespace kvorum
