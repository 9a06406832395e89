#include "server/security/access_policy.h"

#include <string_view>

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

}  // namespace

AccessPolicy AccessPolicyOf(const SecuritySettings& settings, DenialObserver& refusals) {
  return {.authorization = AuthorizationOf(settings.authorization), .observer = &refusals};
}

rpc::SuperUserCheck SuperUserCheckOf(const SecuritySettings& settings, DenialObserver& refusals) {
  return
      [policy = AccessPolicyOf(settings, refusals)](const Caller* caller, std::string_view method) {
        return AuthorizeSuperUser(policy, caller, method);
      };
}

}  // namespace kvorum
