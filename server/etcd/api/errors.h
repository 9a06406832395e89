#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace kvorum::etcd {

// The errors of etcd that a served method can give. Clients recognize them by their exact texts.
enum class Error {
  // Malformed requests.
  kEmptyKey,
  kKeyNotFound,  // also an operation of a Txn that is empty
  kValueProvided,
  kLeaseProvided,
  kTooManyOps,
  kDuplicateKey,
  kInvalidSortOption,
  kInvalidClientApiVersion,
  kRequestTooLarge,
  kRangeStreamSortOrder,
  kRangeStreamFilters,
  // Revisions, leases and limits.
  kCompacted,
  kFutureRevision,
  kNoSpace,
  kLeaseNotFound,
  kLeaseExists,
  kLeaseTtlTooLarge,
  kTooManyRequests,
  // Authentication and authorization.
  kUserEmpty,
  kAuthFailed,
  kAuthNotEnabled,
  kInvalidAuthToken,
  kPermissionDenied,
  kNoPasswordUser,
  kInvalidAuthChange,
  kRootUserMissing,
  kRootRoleMissing,
  kUserExists,
  kUserNotFound,
  kRoleEmpty,
  kRoleExists,
  kRoleNotFound,
  kRoleNotGranted,
  kPermissionNotGiven,
  kPermissionNotGranted,
  // Availability.
  kPermissionsChanged,  // our own; a client then opens its watches again
  kNoLeader,
  kLeaderChanged,
  kStopped,
  kTimeout,
  // The texts of these are the `cancel_reason` of a refused watch.
  kWatchEmptyRange,
  kWatchDuplicateId,
  // Locks and elections.
  kLockSessionExpired,
  kElectionNotLeader,
  kElectionNoLeader,
  kMissingLeaderKey,
};

absl::Status ToStatus(Error error);
std::string_view ToText(Error error);

// Returns true if `status` says that the caller has no valid login or lacks a permission.
bool IsDenial(const absl::Status& status);
// Returns the `cancel_reason` of a watch that is denied. Clients log in again for some of them.
std::string CancelReasonOf(const absl::Status& denial);

}  // namespace kvorum::etcd
