#include "server/publish/encode_update.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <memory>
#include <string_view>
#include <tuple>
#include <utility>

#include "client/common/text/wire_format.h"
#include "server/base/check.h"
#include "server/metadata/record_codec.h"

namespace kvorum::publish {
namespace {

using google::protobuf::io::CodedInputStream;
using google::protobuf::io::CodedOutputStream;

// Most bytes a commit adds to its records: two tags with lengths, and all fields of v1::Commit.
constexpr size_t kMaxCommitHeadBytes = 80;
// And what each record of a filtered commit adds: a tag with its length, and its offset.
constexpr size_t kMaxItemHeadBytes = 20;

// Returns the start of a MetadataUpdate whose field `field` has `length` bytes. It has the capacity
// for the first `reserved` of them.
std::string Wrap(int field, size_t length, size_t reserved) {
  const size_t field_size = 1 + CodedOutputStream::VarintSize64(length) + length;
  std::string head;
  head.reserve(1 + CodedOutputStream::VarintSize64(field_size) + field_size - length + reserved);
  wire_format::AppendLength(v1::SubscribeResponse::kUpdatesFieldNumber, field_size, head);
  wire_format::AppendLength(field, length, head);
  return head;
}

EncodedUpdate MakeEncoded(std::string head, SharedBytes payload) {
  return {std::make_shared<const std::string>(std::move(head)), std::move(payload)};
}

// Cuts the wire form of a repeated field between its elements, at about `max_bytes` a part.
std::vector<SharedBytes> SplitPayload(std::string_view payload, size_t max_bytes) {
  std::vector<SharedBytes> parts;
  CodedInputStream in(reinterpret_cast<const uint8_t*>(payload.data()),
                      static_cast<int>(payload.size()));
  size_t part_start = 0;
  size_t end = 0;  // of the last whole element
  while (end < payload.size()) {
    const uint32_t tag = in.ReadTag();
    uint32_t length = 0;
    KVORUM_CHECK((tag & 7) == 2 && in.ReadVarint32(&length) && in.Skip(static_cast<int>(length)),
                 "committed payload is malformed at byte {}", end);
    const auto next = static_cast<size_t>(in.CurrentPosition());
    if (next - part_start > max_bytes && end > part_start) {
      parts.push_back(
          std::make_shared<const std::string>(payload.substr(part_start, end - part_start)));
      part_start = end;
    }
    end = next;
  }
  parts.push_back(std::make_shared<const std::string>(payload.substr(part_start)));
  return parts;
}

// Encodes `commit`, followed by the records in `copied` or in `shared`.
EncodedUpdate EncodePart(const v1::Commit& commit, std::string_view copied, SharedBytes shared) {
  const size_t own_size = commit.ByteSizeLong() + copied.size();
  std::string head = Wrap(v1::MetadataUpdate::kCommitFieldNumber,
                          own_size + (shared ? shared->size() : 0), own_size);
  std::ignore = commit.AppendToString(&head);
  head.append(copied);
  return MakeEncoded(std::move(head), std::move(shared));
}

}  // namespace

void EncodedUpdate::AppendTo(Delivery& delivery) const {
  delivery.push_back(head);
  if (payload) {
    delivery.push_back(payload);
  }
}

v1::Position ToPosition(OffsetAndEpoch at, uint64_t generation) {
  v1::Position position;
  position.set_generation(generation);
  position.set_epoch(at.epoch.value());
  position.set_offset(at.offset.value());
  return position;
}

EncodedUpdate EncodeUpdate(const v1::MetadataUpdate& update) {
  const std::string message = update.SerializeAsString();
  std::string head;
  wire_format::AppendLength(v1::SubscribeResponse::kUpdatesFieldNumber, message.size(), head);
  head.append(message);
  return MakeEncoded(std::move(head), nullptr);
}

std::vector<EncodedUpdate> EncodeCommit(const CommittedUpdate& update, uint64_t generation,
                                        size_t max_bytes) {
  v1::Commit commit;
  commit.set_from(update.from.value());
  *commit.mutable_to() = ToPosition({update.to, update.epoch}, generation);
  const std::string_view whole = update.payload ? std::string_view(*update.payload) : "";
  const std::string_view records = whole.substr(0, PublicBytes(whole));
  std::vector<EncodedUpdate> parts;
  if (records.empty() || records.size() + kMaxCommitHeadBytes <= max_bytes) {
    // The batch's own bytes can be shared only if none of them are private.
    parts.push_back(records.size() == whole.size() ? EncodePart(commit, {}, update.payload)
                                                   : EncodePart(commit, records, nullptr));
    return parts;
  }
  const std::vector<SharedBytes> payloads =
      SplitPayload(records, max_bytes - std::min(max_bytes, kMaxCommitHeadBytes));
  for (size_t i = 0; i < payloads.size(); ++i) {
    if (payloads.size() > 1) {
      commit.set_part(static_cast<uint32_t>(i));
      commit.set_part_count(static_cast<uint32_t>(payloads.size()));
    }
    parts.push_back(EncodePart(commit, {}, payloads[i]));
  }
  return parts;
}

std::vector<EncodedUpdate> EncodeFilteredCommit(v1::Commit commit, size_t max_bytes) {
  v1::Commit empty;
  *empty.mutable_to() = commit.to();
  empty.set_from(commit.from());
  std::vector<v1::Commit> parts{empty};
  size_t bytes = 0;
  // The part that takes `more` bytes beside what it has.
  const auto part_for = [&](size_t more) -> v1::Commit& {
    more += kMaxItemHeadBytes;
    if (bytes > 0 && bytes + more + kMaxCommitHeadBytes > max_bytes) {
      parts.push_back(empty);
      bytes = 0;
    }
    bytes += more;
    return parts.back();
  };
  for (v1::LeftScope& left : *commit.mutable_left_scope()) {
    *part_for(left.ByteSizeLong()).add_left_scope() = std::move(left);
  }
  for (int i = 0; i < commit.records_size(); ++i) {
    v1::MetadataRecord& record = *commit.mutable_records(i);
    v1::Commit& part = part_for(record.ByteSizeLong());
    *part.add_records() = std::move(record);
    part.add_offsets(commit.offsets(i));
  }
  std::vector<EncodedUpdate> encoded;
  for (size_t i = 0; i < parts.size(); ++i) {
    v1::MetadataUpdate update;
    *update.mutable_commit() = std::move(parts[i]);
    if (parts.size() > 1) {
      update.mutable_commit()->set_part(static_cast<uint32_t>(i));
      update.mutable_commit()->set_part_count(static_cast<uint32_t>(parts.size()));
    }
    encoded.push_back(EncodeUpdate(update));
  }
  return encoded;
}

EncodedUpdate EncodeSnapshotChunk(std::string chunk) {
  auto payload = std::make_shared<const std::string>(std::move(chunk));
  std::string head = Wrap(v1::MetadataUpdate::kSnapshotChunkFieldNumber, payload->size(), 0);
  return MakeEncoded(std::move(head), std::move(payload));
}

}  // namespace kvorum::publish
