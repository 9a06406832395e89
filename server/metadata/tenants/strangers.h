#pragma once

#include "kvorum/v1/record.pb.h"
#include "kvorum/v1/tenant.pb.h"

namespace kvorum::tenants {

// Returns what the binding of User:ANONYMOUS allows to the clients that can connect.
v1::TenantStrangerAccess AnonymousAccessOf(const v1::TenantRecord& settings);

// Returns what a client without a password and without a certificate can do in the tenant.
v1::TenantStrangerAccess StrangerAccessOf(const v1::TenantRecord& settings);

// Returns true if strangers can write, although the tenant checks passwords or has a client CA.
// Passwords of etcd's Auth service do not count while authentication is off.
bool IsOpenDespiteCredentials(const v1::TenantRecord& settings);

}  // namespace kvorum::tenants
