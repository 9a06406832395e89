#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/common/text/wire_format.h"
#include "server/metadata/tenants/keyspace.h"

// Encodes the responses that contain keys straight from the image, without building messages.
namespace kvorum::etcd::wire {

// The parts of a key that a response includes.
enum class Detail { kAll, kNoValue };

using wire_format::AppendBytes;
using wire_format::AppendLength;
using wire_format::AppendNumber;

// Returns the size of a field below 16 with `size` bytes of content, or 0 if that is 0.
size_t SizeOfBytes(size_t size);

// Appends a mvccpb.KeyValue as the field `field`, which must be below 16.
void AppendKey(int field, const tenants::KeyVersion& version, Detail detail, std::string& out);
// Returns the number of bytes that AppendKey appends.
size_t SizeOfKey(const tenants::KeyVersion& version, Detail detail);

// Appends the change as one of a WatchResponse's events.
void AppendEvent(tenants::Revision revision, const tenants::Change& change, bool with_previous,
                 std::string& out);
// Returns the number of bytes that AppendEvent appends.
size_t SizeOfEvent(tenants::Revision revision, const tenants::Change& change, bool with_previous);

}  // namespace kvorum::etcd::wire
