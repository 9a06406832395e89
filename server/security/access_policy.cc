#include "server/security/access_policy.h"

#include <memory>
#include <string_view>

#include "server/security/certificate_owner.h"

namespace kvorum {
namespace {

Authorization AuthorizationOf(AuthorizationMode mode) {
  switch (mode) {
    case AuthorizationMode::kOff:
      return Authorization::kOff;
    case AuthorizationMode::kLog:
      return Authorization::kLog;
    case AuthorizationMode::kOn:
      return Authorization::kOn;
  }
  return Authorization::kOn;
}

PrincipalRole RoleOfOwner(const CertificateOwner& owner) {
  if (owner.is_super_user) {
    return PrincipalRole::kSuperUser;
  }
  if (owner.is_controller) {
    return PrincipalRole::kController;
  }
  return owner.broker_id.has_value() ? PrincipalRole::kBroker : PrincipalRole::kUser;
}

}  // namespace

AccessPolicy AccessPolicyOf(const SecuritySettings& settings, DenialObserver& refusals) {
  return {.authorization = AuthorizationOf(settings.authorization),
          .observer = &refusals,
          .find_role =
              [shared =
                   std::make_shared<const SecuritySettings>(settings)](std::string_view principal) {
                return RoleOfOwner(OwnerOfPrincipal(principal, *shared));
              },
          .identifies_callers = settings.identifies_callers(),
          .admits_anonymous = settings.admits_anonymous(),
          .has_super_users = !settings.super_users.empty()};
}

SuperUserCheck SuperUserCheckOf(const SecuritySettings& settings, DenialObserver& refusals) {
  return
      [policy = AccessPolicyOf(settings, refusals)](const Caller* caller, std::string_view method) {
        return AuthorizeSuperUser(policy, caller, method);
      };
}

}  // namespace kvorum
