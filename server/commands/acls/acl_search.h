#pragma once

#include <utility>
#include <vector>

#include "server/commands/acls/acl_filter.h"
#include "server/metadata/acls/acls_image.h"

namespace kvorum {

// Returns the ACLs that match, ordered by id. It uses an index if the filter names a principal or
// one resource pattern. REQUIRES: ValidateAclFilter.
std::vector<std::pair<Uuid, const v1::AccessControlEntryRecord*>> FindAcls(
    const AclsImage& acls, const v1::AclFilter& filter);

}  // namespace kvorum
