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
  return SizeOfBytes(version.key().size()) + SizeOfNumber(fields.create_revision.value()) +
         SizeOfNumber(fields.mod_revision.value()) + SizeOfNumber(fields.version) +
         (detail == Detail::kAll ? SizeOfBytes(version.value().size()) : 0) +
         SizeOfNumber(fields.lease.value());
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
  AppendNumber(KeyValue::kCreateRevisionFieldNumber, fields.create_revision.value(), out);
  AppendNumber(KeyValue::kModRevisionFieldNumber, fields.mod_revision.value(), out);
  AppendNumber(KeyValue::kVersionFieldNumber, fields.version, out);
  if (detail == Detail::kAll && !version.value().empty()) {
    AppendBytes(KeyValue::kValueFieldNumber, version.value(), out);
  }
  AppendNumber(KeyValue::kLeaseFieldNumber, fields.lease.value(), out);
}

namespace {

size_t SizeOfDeletedKey(tenants::Revision revision, const tenants::Change& change) {
  return SizeOfBytes(change.key().size()) + SizeOfNumber(revision.value());
}

size_t SizeOfEventFields(tenants::Revision revision, const tenants::Change& change,
                         bool with_previous) {
  return (change.after
              ? SizeOfKey(change.after, Detail::kAll)
              : SizeOfNumber(Event::DELETE) + SizeOfBytes(SizeOfDeletedKey(revision, change))) +
         (with_previous && change.before ? SizeOfKey(change.before, Detail::kAll) : 0);
}

}  // namespace

size_t SizeOfEvent(tenants::Revision revision, const tenants::Change& change, bool with_previous) {
  return SizeOfBytes(SizeOfEventFields(revision, change, with_previous));
}

void AppendEvent(tenants::Revision revision, const tenants::Change& change, bool with_previous,
                 std::string& out) {
  AppendLength(etcdserverpb::WatchResponse::kEventsFieldNumber,
               SizeOfEventFields(revision, change, with_previous), out);
  if (change.after) {
    AppendKey(Event::kKvFieldNumber, change.after, Detail::kAll, out);
  } else {
    AppendNumber(Event::kTypeFieldNumber, Event::DELETE, out);
    AppendLength(Event::kKvFieldNumber, SizeOfDeletedKey(revision, change), out);
    AppendBytes(KeyValue::kKeyFieldNumber, change.key(), out);
    AppendNumber(KeyValue::kModRevisionFieldNumber, revision.value(), out);
  }
  if (with_previous && change.before) {
    AppendKey(Event::kPrevKvFieldNumber, change.before, Detail::kAll, out);
  }
}

}  // namespace kvorum::etcd::wire
