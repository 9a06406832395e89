#pragma once

#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "kvorum/v1/record.pb.h"

namespace kvorum {

// Parses many small batches into the same records, because allocating a record takes longer than
// parsing it. It is implemented in record_codec.cc. Owned by value; one thread, any.
class RecordParser {
 public:
  // Works like VisitRecords.
  absl::Status Visit(std::string_view payload,
                     absl::FunctionRef<void(v1::MetadataRecord& record)> visit);

 private:
  // A record's memory is reused only for the same kind, and most writes have one of each audience.
  v1::MetadataRecord public_;
  v1::MetadataRecord private_;
};

}  // namespace kvorum
