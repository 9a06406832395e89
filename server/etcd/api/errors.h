#pragma once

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
  // Availability.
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

}  // namespace kvorum::etcd
