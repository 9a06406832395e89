#include "server/commands/common/access_policy.h"

#include "server/metadata/acls/authorizer.h"

namespace kvorum {

bool MayDescribe(const CommandContext& context, v1::AclResourceType type, std::string_view name) {
  if (context.access == nullptr || context.access->authorization != Authorization::kOn) {
    return true;
  }
  return context.caller != nullptr && Authorizer(context.image.acls(), *context.caller)
                                          .Allows(v1::ACL_OPERATION_DESCRIBE, type, name);
}

}  // namespace kvorum
