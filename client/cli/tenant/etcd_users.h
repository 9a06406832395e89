#pragma once

#include <string>
#include <vector>

#include "client/common/etcd_snapshot/reader.h"
#include "client/common/text/value_parser.h"
#include "kvorum/v1/tenant.pb.h"

namespace kvorum::client::cli {

// Returns the users and roles of an etcd for an import, or why they cannot be imported.
Reading<v1::ImportTenantRequest::Users> ImportedUsersOf(const etcd_snapshot::Snapshot& snapshot);

// Returns a list such as "root (role root), viewer (roles shop, audit)".
std::string EtcdUsersText(const std::vector<etcd_snapshot::User>& users);

// Returns the names of the users that should have a password but cannot log in, or an empty string.
std::string LockedUsersText(const std::vector<etcd_snapshot::User>& users);

}  // namespace kvorum::client::cli
