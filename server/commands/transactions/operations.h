#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "kvorum/v1/metadata.pb.h"
#include "server/base/errors.h"

namespace kvorum {

inline constexpr std::string_view kOperation = "operation";
inline constexpr std::string_view kPrecondition = "precondition";

// Returns the error for a whole transaction that failed with `fault`. `part` is kOperation or
// kPrecondition, and `index` is the index of that part.
absl::Status RefuseTransaction(const v1::CommitRequest& request, std::string_view part, int index,
                               const absl::Status& fault);

// Calls `visitor` with the request in `operation` and where its answer belongs in `result`.
template <typename Visitor>
absl::Status VisitOperation(const v1::Operation& operation, v1::OperationResult& result,
                            Visitor visitor) {
  switch (operation.operation_case()) {
    case v1::Operation::kPutEntry:
      return visitor(operation.put_entry(), *result.mutable_put_entry());
    case v1::Operation::kDeleteEntry:
      return visitor(operation.delete_entry(), *result.mutable_delete_entry());
    case v1::Operation::kCreateTopics:
      return visitor(operation.create_topics(), *result.mutable_create_topics());
    case v1::Operation::kDeleteTopics:
      return visitor(operation.delete_topics(), *result.mutable_delete_topics());
    case v1::Operation::kCreatePartitions:
      return visitor(operation.create_partitions(), *result.mutable_create_partitions());
    case v1::Operation::kAlterConfigs:
      return visitor(operation.alter_configs(), *result.mutable_alter_configs());
    case v1::Operation::kAlterClientQuotas:
      return visitor(operation.alter_client_quotas(), *result.mutable_alter_client_quotas());
    case v1::Operation::kCreateAcls:
      return visitor(operation.create_acls(), *result.mutable_create_acls());
    case v1::Operation::kDeleteAcls:
      return visitor(operation.delete_acls(), *result.mutable_delete_acls());
    case v1::Operation::kAlterUserScramCredentials:
      return visitor(operation.alter_user_scram_credentials(),
                     *result.mutable_alter_user_scram_credentials());
    case v1::Operation::kUpdateFeatures:
      return visitor(operation.update_features(), *result.mutable_update_features());
    case v1::Operation::kElectLeaders:
      return visitor(operation.elect_leaders(), *result.mutable_elect_leaders());
    case v1::Operation::kAlterPartitionReassignments:
      return visitor(operation.alter_partition_reassignments(),
                     *result.mutable_alter_partition_reassignments());
    case v1::Operation::kDrainBroker:
      return visitor(operation.drain_broker(), *result.mutable_drain_broker());
    case v1::Operation::kUndrainBroker:
      return visitor(operation.undrain_broker(), *result.mutable_undrain_broker());
    case v1::Operation::kUnregisterBroker:
      return visitor(operation.unregister_broker(), *result.mutable_unregister_broker());
    case v1::Operation::kPutExpiringEntry:
      return visitor(operation.put_expiring_entry(), *result.mutable_put_expiring_entry());
    case v1::Operation::kDeleteEntries:
      return visitor(operation.delete_entries(), *result.mutable_delete_entries());
    case v1::Operation::kUpdateEntry:
      return visitor(operation.update_entry(), *result.mutable_update_entry());
    case v1::Operation::OPERATION_NOT_SET:
      break;
  }
  return MakeError(ErrorReason::INVALID_REQUEST,
                   "it is empty, or of a kind that this version does not know; set one of the "
                   "mutations, not a transaction or what a broker reports");
}

}  // namespace kvorum
