#include "server/kafka/kraft_files/kraft_records.h"

#include <fmt/format.h>

#include <utility>

namespace kvorum::kafka {
namespace {

constexpr int16_t kLeaderChangeType = 2;

// The type and version that precede a message.
struct RecordLabel {
  bool is_control = false;
  int64_t type = 0;
  int64_t version = 0;

  std::string Text() const {
    return fmt::format("{} type {}, version {}", is_control ? "control record" : "record", type,
                       version);
  }

  template <typename Record>
  bool Names() const {
    if constexpr (requires { Record::kControlType; }) {
      return is_control && type == Record::kControlType && version == 0;
    } else {
      return !is_control && type == Record::kType.key && version <= Record::kType.version;
    }
  }
};

template <size_t kIndex = 0>
absl::StatusOr<KraftRecord> DecodeLabelled(const RecordLabel& label, Reader& reader) {
  if constexpr (kIndex == std::variant_size_v<KraftRecord>) {
    return absl::UnimplementedError(label.Text() + " is unknown");
  } else {
    using Record = std::variant_alternative_t<kIndex, KraftRecord>;
    if (!label.Names<Record>()) {
      return DecodeLabelled<kIndex + 1>(label, reader);
    }
    Record record;
    reader.set_format({.version = static_cast<int16_t>(label.version)});
    reader.Field(record);
    return KraftRecord(std::in_place_index<kIndex>, std::move(record));
  }
}

}  // namespace

absl::StatusOr<KraftRecord> DecodeKraftRecord(const RecordView& record, bool is_control) {
  RecordLabel label{.is_control = is_control};
  Reader reader(record.value, {});
  if (is_control) {
    int16_t key_version = 0;
    int16_t type = 0;
    int16_t version = 0;
    Reader key(record.key, {});
    key(key_version, type);
    Reader(record.value, {}).Field(version);  // the first field of every control message
    if (!key.error().empty() || key_version != 0) {
      return absl::DataLossError("a control record has a malformed key");
    }
    if (type == kLeaderChangeType) {
      return KraftRecord();
    }
    label.type = type;
    label.version = version;
  } else {
    const uint32_t frame_version = reader.Varint();
    label.type = reader.Varint();
    label.version = reader.Varint();
    if (!reader.error().empty() || frame_version != 1 || !record.key.empty()) {
      return absl::DataLossError("this is not a metadata record");
    }
  }
  absl::StatusOr<KraftRecord> decoded = DecodeLabelled(label, reader);
  if (decoded.ok() && (!reader.error().empty() || !reader.rest().empty())) {
    return absl::DataLossError(
        fmt::format("{} is malformed: {}", label.Text(),
                    reader.error().empty() ? "bytes follow its last field" : reader.error()));
  }
  if (decoded.ok() && reader.has_unknown_tags()) {
    return absl::UnimplementedError(label.Text() + " has an unknown tagged field");
  }
  return decoded;
}

}  // namespace kvorum::kafka
