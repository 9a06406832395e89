#pragma once

#include <type_traits>
#include <utility>
#include <vector>

#include "server/commands/commands.h"
#include "server/metadata/acls/caller.h"

namespace kvorum::controller {

// True for requests that a broker sends about itself, whose records already identify it.
template <typename Request>
constexpr bool kIsOfBrokerItself = std::is_same_v<Request, v1::RegisterBrokerRequest> ||
                                   std::is_same_v<Request, v1::AlterPartitionRequest> ||
                                   std::is_same_v<Request, v1::AssignReplicasToDirsRequest> ||
                                   std::is_same_v<Request, v1::AllocateProducerIdsRequest>;

// Appends a record with the reason for the write and its caller.
template <typename Request>
void AddReason(const Request& request, const Caller* caller,
               std::vector<v1::MetadataRecord>& records) {
  v1::WriteReasonRecord reason;
  reason.set_reason(request.options().reason());
  if (caller != nullptr && !kIsOfBrokerItself<Request>) {
    reason.set_principal(caller->principal);
    reason.set_address(caller->address);
  }
  if (!records.empty() && reason.ByteSizeLong() > 0) {
    *records.emplace_back().mutable_write_reason() = std::move(reason);
  }
}

}  // namespace kvorum::controller
