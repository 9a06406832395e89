#pragma once

#include <string>
#include <string_view>

#include "server/metadata/common/record_visit.h"
#include "server/metadata/record_codec.h"

namespace kvorum::fuzz {

// Checks our record-by-record decoder of batch payloads against protobuf's own parser.
inline std::string RecordsFault(std::string_view bytes) {
  const auto records = DecodeRecords(bytes);
  if (!records.ok()) {
    return records.status().message().empty() ? "refused without a cause" : "";
  }
  v1::RecordBatchPayload whole;
  if (!whole.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return "accepted, but no protobuf";
  }
  v1::RecordBatchPayload read;
  for (const v1::MetadataRecord& record : *records) {
    *(IsPrivate(record) ? read.add_private_records() : read.add_records()) = record;
  }
  if (read.SerializeAsString() != whole.SerializeAsString()) {
    return "read as other records than protobuf reads";
  }
  v1::RecordBatchPayload shown;
  return shown.ParseFromArray(bytes.data(), static_cast<int>(PublicBytes(bytes))) &&
                 shown.records_size() == whole.records_size() && shown.private_records().empty()
             ? ""
             : "subscribers would get other records";
}

}  // namespace kvorum::fuzz
