#include "server/etcd/api/errors.h"

#include <cstddef>
#include <iterator>

namespace kvorum::etcd {
namespace {

using enum absl::StatusCode;

struct ErrorRow {
  Error error;
  absl::StatusCode code;
  const char* text;
};

// tests/etcd compares these rows with etcd's own values.
constexpr ErrorRow kErrorRows[] = {
    {Error::kEmptyKey, kInvalidArgument, "etcdserver: key is not provided"},
    {Error::kKeyNotFound, kInvalidArgument, "etcdserver: key not found"},
    {Error::kValueProvided, kInvalidArgument, "etcdserver: value is provided"},
    {Error::kLeaseProvided, kInvalidArgument, "etcdserver: lease is provided"},
    {Error::kTooManyOps, kInvalidArgument, "etcdserver: too many operations in txn request"},
    {Error::kDuplicateKey, kInvalidArgument, "etcdserver: duplicate key given in txn request"},
    {Error::kInvalidSortOption, kInvalidArgument, "etcdserver: invalid sort option"},
    {Error::kInvalidClientApiVersion, kInvalidArgument, "etcdserver: invalid client api version"},
    {Error::kRequestTooLarge, kInvalidArgument, "etcdserver: request is too large"},
    {Error::kRangeStreamSortOrder, kUnimplemented,
     "RangeStream does not support custom sort orders"},
    {Error::kRangeStreamFilters, kUnimplemented, "RangeStream does not support revision filters"},
    {Error::kCompacted, kOutOfRange, "etcdserver: mvcc: required revision has been compacted"},
    {Error::kFutureRevision, kOutOfRange,
     "etcdserver: mvcc: required revision is a future revision"},
    {Error::kNoSpace, kResourceExhausted, "etcdserver: mvcc: database space exceeded"},
    {Error::kLeaseNotFound, kNotFound, "etcdserver: requested lease not found"},
    {Error::kLeaseExists, kFailedPrecondition, "etcdserver: lease already exists"},
    {Error::kLeaseTtlTooLarge, kOutOfRange, "etcdserver: too large lease TTL"},
    {Error::kTooManyRequests, kResourceExhausted, "etcdserver: too many requests"},
    {Error::kUserEmpty, kInvalidArgument, "etcdserver: user name is empty"},
    {Error::kAuthFailed, kInvalidArgument,
     "etcdserver: authentication failed, invalid user ID or password"},
    {Error::kAuthNotEnabled, kFailedPrecondition, "etcdserver: authentication is not enabled"},
    {Error::kInvalidAuthToken, kUnauthenticated, "etcdserver: invalid auth token"},
    {Error::kPermissionDenied, kPermissionDenied, "etcdserver: permission denied"},
    {Error::kNoPasswordUser, kUnknown,
     "auth: authentication failed, password was given for no password user"},
    {Error::kInvalidAuthChange, kInvalidArgument, "etcdserver: invalid auth management"},
    {Error::kRootUserMissing, kFailedPrecondition, "etcdserver: root user does not exist"},
    {Error::kRootRoleMissing, kFailedPrecondition, "etcdserver: root user does not have root role"},
    {Error::kUserExists, kFailedPrecondition, "etcdserver: user name already exists"},
    {Error::kUserNotFound, kFailedPrecondition, "etcdserver: user name not found"},
    {Error::kRoleEmpty, kInvalidArgument, "etcdserver: role name is empty"},
    {Error::kRoleExists, kFailedPrecondition, "etcdserver: role name already exists"},
    {Error::kRoleNotFound, kFailedPrecondition, "etcdserver: role name not found"},
    {Error::kRoleNotGranted, kFailedPrecondition, "etcdserver: role is not granted to the user"},
    {Error::kPermissionNotGiven, kInvalidArgument, "etcdserver: permission not given"},
    {Error::kPermissionNotGranted, kFailedPrecondition,
     "etcdserver: permission is not granted to the role"},
    {Error::kPermissionsChanged, kUnavailable,
     "kvorum: the caller's permissions have changed; call again"},
    {Error::kNoLeader, kUnavailable, "etcdserver: no leader"},
    {Error::kLeaderChanged, kUnavailable, "etcdserver: leader changed"},
    {Error::kStopped, kUnavailable, "etcdserver: server stopped"},
    {Error::kTimeout, kUnavailable, "etcdserver: request timed out"},
    {Error::kWatchEmptyRange, kUnknown, "mvcc: watcher range is empty"},
    {Error::kWatchDuplicateId, kUnknown, "mvcc: duplicate watch ID provided on the WatchStream"},
    {Error::kLockSessionExpired, kUnknown, "mutex: session is expired"},
    {Error::kElectionNotLeader, kUnknown, "election: not leader"},
    {Error::kElectionNoLeader, kUnknown, "election: no leader"},
    {Error::kMissingLeaderKey, kUnknown, "\"leader\" field must be provided"},
};

constexpr bool HasRowsInEnumOrder() {
  for (size_t i = 0; i < std::size(kErrorRows); ++i) {
    if (static_cast<size_t>(kErrorRows[i].error) != i) {
      return false;
    }
  }
  return std::size(kErrorRows) == static_cast<size_t>(Error::kMissingLeaderKey) + 1;
}
static_assert(HasRowsInEnumOrder());

}  // namespace

absl::Status ToStatus(Error error) {
  const ErrorRow& row = kErrorRows[static_cast<size_t>(error)];
  return {row.code, row.text};
}

std::string_view ToText(Error error) { return kErrorRows[static_cast<size_t>(error)].text; }

bool IsDenial(const absl::Status& status) {
  return absl::IsUnauthenticated(status) || absl::IsPermissionDenied(status) ||
         (absl::IsInvalidArgument(status) && status == ToStatus(Error::kUserEmpty));
}

std::string CancelReasonOf(const absl::Status& denial) {
  const std::string code = absl::IsUnauthenticated(denial)    ? "Unauthenticated"
                           : absl::IsPermissionDenied(denial) ? "PermissionDenied"
                                                              : "InvalidArgument";
  return "rpc error: code = " + code + " desc = " + std::string(denial.message());
}

}  // namespace kvorum::etcd
