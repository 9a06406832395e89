#include "server/commands/acls/acl_search.h"

#include <algorithm>

namespace kvorum {

std::vector<std::pair<Uuid, const v1::AccessControlEntryRecord*>> FindAcls(
    const AclsImage& acls, const v1::AclFilter& filter) {
  const bool names_resource = filter.has_resource_name() &&
                              filter.resource_type() != v1::ACL_RESOURCE_TYPE_ANY &&
                              (filter.pattern_type() == v1::ACL_PATTERN_TYPE_LITERAL ||
                               filter.pattern_type() == v1::ACL_PATTERN_TYPE_PREFIXED);
  const auto is_in_range = [&](const v1::AclBinding& acl) {
    return (!filter.has_principal() || acl.principal() == filter.principal()) &&
           (!names_resource || (acl.resource_type() == filter.resource_type() &&
                                acl.pattern_type() == filter.pattern_type() &&
                                acl.resource_name() == filter.resource_name()));
  };
  std::vector<std::pair<Uuid, const v1::AccessControlEntryRecord*>> found;
  const auto collect = [&](const auto& index, const auto& first) {
    for (auto at = index.lower_bound(first); at != index.end() && is_in_range(at->value->binding());
         ++at) {
      if (Matches(filter, at->value->binding())) {
        found.emplace_back(Uuid::FromBytes(at->value->id()).value_or(Uuid()), at->value.get());
      }
    }
  };
  if (filter.has_principal()) {
    AclKey first{};
    first.principal = filter.principal();
    if (names_resource) {
      first.type = filter.resource_type();
      first.pattern = filter.pattern_type();
      first.name = filter.resource_name();
    }
    collect(acls.by_binding, first);
  } else if (names_resource) {
    collect(acls.by_resource, AclsImage::ResourceKey(filter.resource_type(), filter.pattern_type(),
                                                     filter.resource_name(), Uuid()));
  } else {
    collect(acls.by_id, Uuid());
  }
  std::sort(found.begin(), found.end());
  return found;
}

}  // namespace kvorum
