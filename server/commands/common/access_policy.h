#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "server/commands/common/command.h"
#include "server/metadata/acls/acls_image.h"
#include "server/metadata/acls/caller.h"

namespace kvorum {

enum class Authorization {
  kOff,  // allows everything
  kLog,  // allows everything, but reports what kOn would deny
  kOn,
};

// An operation for which the caller lacks permission. Valid only during the observer's call.
struct Denial {
  const Caller& caller;
  std::string_view method;     // "TopicService/CreateTopics"
  std::string_view operation;  // "CREATE"
  std::string resource;        // "topic:orders", "topic:ord*", "cluster", "broker:3"
  bool is_permitted = false;   // true if it was allowed anyway because of kLog
};

// Receives denials. May be called on any thread.
class DenialObserver {
 public:
  virtual ~DenialObserver() = default;
  virtual void OnRefused(const Denial& refusal) = 0;
};

// The role that a node's settings give to a principal.
enum class PrincipalRole { kUser, kBroker, kController, kSuperUser };

// A node's authorization settings. Plain value; borrows the observer.
struct AccessPolicy {
  Authorization authorization = Authorization::kOff;
  DenialObserver* observer = nullptr;  // if null, denials are not reported
  std::function<PrincipalRole(std::string_view principal)> find_role = nullptr;
  bool identifies_callers = false;
  bool admits_anonymous = false;  // a caller can connect without a certificate or a login
  bool has_super_users = true;

  bool is_on() const { return authorization != Authorization::kOff; }
  // Returns true if a change of the ACLs or blocks can end a caller's access.
  bool can_refuse() const { return is_on() || identifies_callers; }
  // Returns true if a block applies to `caller`, which is null if it is not authenticated. Unless
  // ACLs are enforced, blocks apply only to callers with a certificate or a login.
  bool Blocks(const AclsImage& acls, const Caller* caller) const {
    return caller != nullptr && acls.IsBlocked(*caller) &&
           (authorization == Authorization::kOn || caller->principal != "User:ANONYMOUS");
  }
  PrincipalRole RoleOf(std::string_view principal) const {
    return find_role ? find_role(principal) : PrincipalRole::kUser;
  }
};

// Returns true if the result of a command may name this resource to its caller.
bool MayDescribe(const CommandContext& context, v1::AclResourceType type, std::string_view name);

}  // namespace kvorum
