#pragma once

#include <cstddef>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/controller/commands.h"

// Checks that depend only on the size of a request. The listeners run them on their own threads, so
// an oversized request takes no place in a queue and is never authorized item by item. They return
// the same errors as the commands, which check their limits again.
namespace kvorum::controller {

inline constexpr size_t kMaxRequestMemory = size_t{32} << 20;
inline constexpr int kMaxItemsPerTransaction = 25'000;

// These overloads cover the requests whose authorization takes time in proportion to their size.
absl::Status CheckItems(const v1::CreateTopicsRequest& request);
absl::Status CheckItems(const v1::DeleteTopicsRequest& request);
absl::Status CheckItems(const v1::CreatePartitionsRequest& request);
absl::Status CheckItems(const v1::AlterConfigsRequest& request);
absl::Status CheckItems(const v1::DescribeConfigsRequest& request);
absl::Status CheckItems(const v1::CommitRequest& request);
absl::Status CheckItems(const v1::PutEntryRequest& request);
absl::Status CheckItems(const v1::DeleteEntryRequest& request);
absl::Status CheckItems(const v1::PutExpiringEntryRequest& request);
absl::Status CheckItems(const v1::UpdateEntryRequest& request);
absl::Status CheckItems(const v1::DeleteEntriesRequest& request);
absl::Status CheckItems(const v1::GetEntriesRequest& request);
absl::Status CheckItems(const v1::GetEntryRequest& request);
absl::Status CheckItems(const v1::ListEntriesRequest& request);
absl::Status CheckItems(const v1::AcquireLockRequest& request);
inline absl::Status CheckItems(const google::protobuf::Message& /*request*/) {
  return absl::OkStatus();
}

// These estimate the memory of a decoded request, which can be 50 times its encoded size. The exact
// size takes reflection, so it is computed only where the two can differ by much.
size_t MemoryOf(const google::protobuf::Message& request);
size_t MemoryOf(const v1::CommitRequest& request);
inline size_t MemoryOf(const v1::PutEntryRequest& request) { return request.ByteSizeLong(); }

// Returns the REQUEST_TOO_LARGE error for a request that takes `memory` bytes.
absl::Status TooLargeInMemory(size_t memory);

// Returns the memory of `request`, or an error if it exceeds a limit.
template <typename Request>
absl::StatusOr<size_t> CheckSize(const Request& request) {
  if (absl::Status status = CheckItems(request); !status.ok()) {
    return status;
  }
  const size_t memory = MemoryOf(request);
  if (memory > kMaxRequestMemory) {
    return TooLargeInMemory(memory);
  }
  return memory;
}

}  // namespace kvorum::controller
