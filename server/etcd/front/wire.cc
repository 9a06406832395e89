#include "server/etcd/front/wire.h"

#include <google/protobuf/io/coded_stream.h>

#include "etcd/rpc.pb.h"

namespace kvorum::etcd::wire {
namespace {

using mvccpb::Event;
using mvccpb::KeyValue;

size_t SizeOfNumber(int64_t number) {
  using Stream = google::protobuf::io::CodedOutputStream;
  return number == 0 ? 0 : 1 + Stream::VarintSize64(static_cast<uint64_t>(number));
}

size_t SizeOfKeyFields(const tenants::KeyVersion& version, Detail detail) {
  const tenants::KeyVersion::Fields& fields = version.fields();
  return SizeOfBytes(version.key().size()) + SizeOfNumber(fields.create_revision) +
         SizeOfNumber(fields.mod_revision) + SizeOfNumber(fields.version) +
         (detail == Detail::kAll ? SizeOfBytes(version.value().size()) : 0) +
         (detail == Detail::kNoValueOrLease ? 0 : SizeOfNumber(fields.lease));
}

}  // namespace

size_t SizeOfBytes(size_t size) {
  return size == 0 ? 0 : SizeOfNumber(static_cast<int64_t>(size)) + size;
}

size_t SizeOfKey(const tenants::KeyVersion& version, Detail detail) {
  return SizeOfBytes(SizeOfKeyFields(version, detail));
}

void AppendKey(int field, const tenants::KeyVersion& version, Detail detail, std::string& out) {
  const tenants::KeyVersion::Fields& fields = version.fields();
  AppendLength(field, SizeOfKeyFields(version, detail), out);
  AppendBytes(KeyValue::kKeyFieldNumber, version.key(), out);
  AppendNumber(KeyValue::kCreateRevisionFieldNumber, fields.create_revision, out);
  AppendNumber(KeyValue::kModRevisionFieldNumber, fields.mod_revision, out);
  AppendNumber(KeyValue::kVersionFieldNumber, fields.version, out);
  if (detail == Detail::kAll && !version.value().empty()) {
    AppendBytes(KeyValue::kValueFieldNumber, version.value(), out);
  }
  if (detail != Detail::kNoValueOrLease) {
    AppendNumber(KeyValue::kLeaseFieldNumber, fields.lease, out);
  }
}

void AppendEvent(tenants::Revision revision, const tenants::Change& change, bool with_previous,
                 std::string& out) {
  constexpr int kEvents = etcdserverpb::WatchResponse::kEventsFieldNumber;
  const bool has_previous = with_previous && change.before;
  const size_t previous_size = has_previous ? SizeOfKey(change.before, Detail::kAll) : 0;
  if (change.after) {
    AppendLength(kEvents, SizeOfKey(change.after, Detail::kAll) + previous_size, out);
    AppendKey(Event::kKvFieldNumber, change.after, Detail::kAll, out);
  } else {
    const size_t key_size = SizeOfBytes(change.key().size()) + SizeOfNumber(revision);
    AppendLength(kEvents, SizeOfNumber(Event::DELETE) + SizeOfBytes(key_size) + previous_size, out);
    AppendNumber(Event::kTypeFieldNumber, Event::DELETE, out);
    AppendLength(Event::kKvFieldNumber, key_size, out);
    AppendBytes(KeyValue::kKeyFieldNumber, change.key(), out);
    AppendNumber(KeyValue::kModRevisionFieldNumber, revision, out);
  }
  if (has_previous) {
    AppendKey(Event::kPrevKvFieldNumber, change.before, Detail::kAll, out);
  }
}

}  // namespace kvorum::etcd::wire
