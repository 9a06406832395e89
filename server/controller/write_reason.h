#pragma once

#include <cstdint>
#include <type_traits>
#include <utility>
#include <vector>

#include "server/metadata/acls/caller.h"
#include "server/metadata/commands.h"
#include "server/metadata/metadata_level.h"

namespace kvorum::controller {

// True for requests that a broker sends about itself, whose records already identify it.
template <typename Request>
constexpr bool kIsOfBrokerItself = std::is_same_v<Request, v1::RegisterBrokerRequest> ||
                                   std::is_same_v<Request, v1::AlterPartitionRequest> ||
                                   std::is_same_v<Request, v1::AssignReplicasToDirsRequest> ||
                                   std::is_same_v<Request, v1::AllocateProducerIdsRequest>;

// Appends a record with the reason for the write and its caller. `level` is the metadata level
// before the write.
template <typename Request>
void AddReason(const Request& request, const Caller* caller, int32_t level,
               std::vector<v1::MetadataRecord>& records) {
  v1::WriteReasonRecord reason;
  reason.set_reason(request.options().reason());
  if (caller != nullptr && !kIsOfBrokerItself<Request>) {
    for (const v1::MetadataRecord& record : records) {
      level = LevelFrom(record, level);
    }
    if (level >= kCallersLevel) {
      reason.set_principal(caller->principal);
      reason.set_address(caller->address);
    }
  }
  if (!records.empty() && reason.ByteSizeLong() > 0) {
    *records.emplace_back().mutable_write_reason() = std::move(reason);
  }
}

}  // namespace kvorum::controller
