#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/commands/access/required_permissions.h"
#include "server/commands/common/access_policy.h"
#include "server/commands/transactions/operations.h"
#include "server/metadata/acls/authorizer.h"
#include "server/metadata/acls/caller.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// The inputs of authorization: the current permissions, and the topics that the request runs on.
struct AuthorizationContext {
  explicit AuthorizationContext(const MetadataImage& image)
      : AuthorizationContext(image, image.topics()) {}
  AuthorizationContext(const MetadataImage& now, const TopicsImage& of_answer)
      : acls(now.acls()),
        configs(now.configs()),
        sessions(now.sessions()),
        entries(now.entries()),
        brokers(now.brokers()),
        claims(now.claims()),
        topics(of_answer),
        provenance(now.provenance()) {}

  const AclsImage& acls;
  const ConfigsImage& configs;
  const SessionsImage& sessions;
  const EntriesImage& entries;
  const BrokersImage& brokers;
  const ClaimsImage& claims;
  const TopicsImage& topics;
  const Provenance& provenance;
};

// The parts of a request that are denied. The default value allows everything.
struct AuthorizationResult {
  absl::Status status;                // for the request as a whole
  PermissionSource refused;           // the part that `status` refers to
  std::map<int, absl::Status> items;  // the refused ones, by index
  // The parts to omit from the response.
  bool hides_list = false;  // some items of the list
  bool hides_explanations = false;
  bool hides_brokers = false;
};

// Returns an error that names the caller and the missing permission, but never reveals whether the
// resource exists. `caller` is null if it is not authenticated.
absl::Status RefusalOf(const Caller* caller, const Permission& need);
// Reports a denial to the policy's observer.
void Report(const AccessPolicy& policy, const Caller* caller, std::string_view method,
            const Permission& need);

// Returns OK for a super-user, or for any caller if authorization is not enforced. Used for
// operations that no ACL grants and for those that address one controller instead of the cluster.
absl::Status AuthorizeSuperUser(const AccessPolicy& policy, const Caller* caller,
                                std::string_view method);

// Reports and refuses a blocked caller, even if authorization is off. The error has the reason that
// a denial of `need` would have. Authorize and AuthorizePermissions include this check.
absl::Status CheckNotBlocked(const AccessPolicy& policy, const AclsImage& acls,
                             const Caller& caller, std::string_view method,
                             const Permission& need = {});

AuthorizationResult AuthorizePermissions(const AccessPolicy& policy,
                                         const AuthorizationContext& grounds, const Caller* caller,
                                         const RequiredPermissions& needs);

// Returns the error for a request that fails as a whole because one item was refused.
absl::Status RefuseForItem(int index, const absl::Status& fault);

// Authorizes `request` for `caller`, which is null if it is not authenticated. Only blocks apply
// if authorization is off.
template <typename Request>
AuthorizationResult Authorize(const AccessPolicy& policy, const AuthorizationContext& grounds,
                              const CallerPtr& caller, const Request& request) {
  if ((!policy.is_on() || (caller != nullptr && caller->is_super_user)) &&
      !policy.Blocks(grounds.acls, caller.get())) {
    return {};
  }
  AuthorizationResult decision =
      AuthorizePermissions(policy, grounds, caller.get(), RequiredPermissionsOf(request));
  if constexpr (requires {
                  request.operations();
                  request.preconditions();
                }) {
    const PermissionSource& of = decision.refused;
    if (!decision.status.ok() && of.part != PermissionSource::Part::kRequest) {
      decision.status = RefuseTransaction(
          request, of.part == PermissionSource::Part::kOperation ? kOperation : kPrecondition,
          of.index, decision.status);
    }
  }
  if constexpr (requires { request.all_or_nothing(); }) {
    for (const auto& [index, fault] : decision.items) {
      // A hidden topic id is not a denial, because it is answered like an unknown id.
      if (request.all_or_nothing() && decision.status.ok() && absl::IsPermissionDenied(fault)) {
        decision.status = RefuseForItem(index, fault);
      }
    }
  }
  return decision;
}

}  // namespace kvorum
