#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/kafka/wire/codec.h"

namespace kvorum::kafka {

// Builds record batches in Kafka's format 2, without compression and without a producer. A batch
// holds either metadata records or control records.
class BatchBuilder {
 public:
  // Adds a struct of metadata_records.h.
  template <typename Record>
  void Add(const Record& record) {
    value_.clear();
    Writer writer(value_, {});
    if constexpr (requires { Record::kControlType; }) {
      writer.Field(record);
      AddControl(Record::kControlType);
    } else {
      writer.Varint(kFrameVersion);
      writer.Varint(Record::kType.key);
      if constexpr (requires { record.version(); }) {
        writer.Varint(static_cast<uint32_t>(record.version()));
      } else {
        writer.Varint(Record::kType.version);
      }
      writer.Field(record);
      AddRecord({});
    }
  }

  int32_t count() const { return count_; }
  size_t size_bytes() const { return records_.size(); }

  // Appends the batch to `out` and starts an empty one. REQUIRES: count() > 0.
  void Finish(int64_t base_offset, int32_t epoch, int64_t timestamp_ms, std::string& out);

 private:
  static constexpr uint32_t kFrameVersion = 1;

  void AddControl(int16_t type);
  // Adds value_. An empty key is written as null.
  void AddRecord(std::string_view key);

  std::string value_;
  std::string records_;
  int32_t count_ = 0;
  bool is_control_ = false;
};

}  // namespace kvorum::kafka
