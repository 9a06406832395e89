#pragma once

#include "client/common/etcd_snapshot/contents.h"
#include "kvorum/v1/record.pb.h"

namespace kvorum::etcd_snapshot {

// Returns a tenant's users and roles as etcd stores them. The result borrows from the arguments.
//
// The built-in roles become the roles "kvorum-read" and "kvorum-read-write". A password without a
// bcrypt hash cannot log in until root sets it again. User:ANONYMOUS is omitted, and the user root
// always exists and has the role root, as etcd requires.
Accounts AccountsOf(const google::protobuf::RepeatedPtrField<v1::TenantBinding>& bindings,
                    const google::protobuf::RepeatedPtrField<v1::TenantRole>& roles);

}  // namespace kvorum::etcd_snapshot
