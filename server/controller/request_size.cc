#include "server/controller/request_size.h"

#include <fmt/format.h>

#include <string_view>

#include "server/base/errors.h"
#include "server/commands/common/item_status.h"

namespace kvorum::controller {
namespace {

// The approximate memory of a decoded message with a few fields, without their contents.
constexpr size_t kSmallMessageBytes = 256;

absl::Status CheckAtMost(std::string_view what, int count, int limit) {
  return count > limit ? CheckItemCount(what, count, limit) : absl::OkStatus();
}

bool IsTooLong(std::string_view name_space, std::string_view key) {
  return name_space.size() > kMaxEntryNamespaceBytes || key.size() > kMaxEntryKeyBytes;
}

absl::Status CheckEntry(std::string_view name_space, std::string_view key,
                        std::string_view value = {}) {
  return IsTooLong(name_space, key) || value.size() > kMaxEntryValueBytes
             ? ValidateEntry(name_space, key, value)
             : absl::OkStatus();
}

}  // namespace

absl::Status CheckItems(const v1::CreateTopicsRequest& request) {
  return CheckAtMost("topics", request.topics_size(), kMaxTopicsPerRequest);
}

absl::Status CheckItems(const v1::DeleteTopicsRequest& request) {
  return CheckAtMost("topics", request.topics_size(), kMaxTopicsPerRequest);
}

absl::Status CheckItems(const v1::CreatePartitionsRequest& request) {
  return CheckAtMost("topics", request.topics_size(), kMaxTopicsPerRequest);
}

absl::Status CheckItems(const v1::AlterConfigsRequest& request) {
  return CheckAtMost("resources", request.resources_size(), kMaxConfigResourcesPerRequest);
}

absl::Status CheckItems(const v1::DescribeConfigsRequest& request) {
  return CheckAtMost("resources", request.resources_size(), kMaxConfigResourcesPerRequest);
}

absl::Status CheckItems(const v1::CommitRequest& request) {
  if (request.operations_size() > kMaxOperationsPerTransaction ||
      request.preconditions_size() > kMaxPreconditionsPerTransaction) {
    return ValidateTransaction(request);
  }
  int items = 0;
  for (const v1::Operation& operation : request.operations()) {
    items += operation.create_topics().topics_size() + operation.delete_topics().topics_size() +
             operation.create_partitions().topics_size() +
             operation.alter_configs().resources_size() + operation.delete_entries().names_size();
  }
  return CheckAtMost("topics, config resources and entry names", items, kMaxItemsPerTransaction);
}

absl::Status CheckItems(const v1::PutEntryRequest& request) {
  return CheckEntry(request.namespace_(), request.key(), request.value());
}

absl::Status CheckItems(const v1::DeleteEntryRequest& request) {
  return CheckEntry(request.namespace_(), request.key());
}

absl::Status CheckItems(const v1::PutExpiringEntryRequest& request) {
  return CheckEntry(request.namespace_(), request.key(), request.value());
}

absl::Status CheckItems(const v1::UpdateEntryRequest& request) {
  return CheckEntry(request.namespace_(), request.key(), request.value());
}

absl::Status CheckItems(const v1::DeleteEntriesRequest& request) {
  return IsTooLong(request.range().namespace_(), request.range().prefix())
             ? ValidateEntryPrefix(request.range().namespace_(), request.range().prefix())
             : CheckAtMost("names", request.names_size(), kMaxEntryNamesPerRequest);
}

absl::Status CheckItems(const v1::GetEntriesRequest& request) {
  return CheckAtMost("names", request.names_size(), kMaxEntryNamesPerRequest);
}

absl::Status CheckItems(const v1::GetEntryRequest& request) {
  return CheckEntry(request.namespace_(), request.key());
}

absl::Status CheckItems(const v1::AcquireLockRequest& request) {
  return CheckEntry(request.namespace_(), request.key());
}

absl::Status CheckItems(const v1::ListEntriesRequest& request) {
  return IsTooLong(request.namespace_(), request.prefix())
             ? ValidateEntryPrefix(request.namespace_(), request.prefix())
             : absl::OkStatus();
}

size_t MemoryOf(const google::protobuf::Message& request) {
  const size_t encoded = request.ByteSizeLong();
  return encoded <= kSmallMessageBytes ? encoded : request.SpaceUsedLong();
}

size_t MemoryOf(const v1::CommitRequest& request) {
  const auto parts = static_cast<size_t>(request.operations_size()) +
                     static_cast<size_t>(request.preconditions_size());
  size_t memory = request.ByteSizeLong() + parts * kSmallMessageBytes;
  for (const v1::Operation& operation : request.operations()) {
    if (!operation.has_put_entry() && !operation.has_delete_entry()) {
      memory += operation.SpaceUsedLong();
    }
  }
  return memory;
}

absl::Status TooLargeInMemory(size_t memory) {
  return MakeError(ErrorReason::REQUEST_TOO_LARGE,
                   fmt::format("the decoded request takes {} bytes; the limit is {}, split it",
                               memory, kMaxRequestMemory));
}

}  // namespace kvorum::controller
