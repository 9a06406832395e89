#pragma once

#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/metadata/access/required_permissions.h"
#include "server/metadata/acls/authorizer.h"
#include "server/metadata/acls/caller.h"
#include "server/metadata/metadata_image.h"
#include "server/metadata/transactions/operations.h"

namespace kvorum {

enum class Authorization {
  kOff,  // everybody may do everything
  kLog,  // the same, and it is told what kOn would refuse
  kOn,
};

// Something that a caller asked for and has no right to. Borrowed for the call.
struct Denial {
  const Caller& caller;
  std::string_view method;     // "TopicService/CreateTopics"
  std::string_view operation;  // "CREATE"
  std::string resource;        // "topic:orders", "topic:ord*", "cluster", "broker:3"
  bool is_permitted = false;   // all the same: kLog
};

// Hears of refusals. Any thread.
class DenialObserver {
 public:
  virtual ~DenialObserver() = default;
  virtual void OnRefused(const Denial& refusal) = 0;
};

// How a node judges its callers. Plain value; borrows the observer.
struct AccessPolicy {
  Authorization authorization = Authorization::kOff;
  DenialObserver* observer = nullptr;  // null: nobody hears of refusals

  bool is_on() const { return authorization != Authorization::kOff; }
};

// What a request is judged by: the rights as they are now, and the topics that it is carried out
// on.
struct AuthorizationContext {
  explicit AuthorizationContext(const MetadataImage& image)
      : AuthorizationContext(image, image.topics()) {}
  AuthorizationContext(const MetadataImage& now, const TopicsImage& of_answer)
      : acls(now.acls()),
        configs(now.configs()),
        sessions(now.sessions()),
        topics(of_answer),
        provenance(now.provenance()) {}

  const AclsImage& acls;
  const ConfigsImage& configs;
  const SessionsImage& sessions;
  const TopicsImage& topics;
  const Provenance& provenance;
};

// What a request may do of what it asks for. By itself: all.
struct AuthorizationResult {
  absl::Status status;                // of the request as a whole
  PermissionSource refused;           // what `status` is about
  std::map<int, absl::Status> items;  // the refused ones, by index
  // Left out of the answer.
  bool hides_list = false;  // some of it
  bool hides_explanations = false;
  bool hides_brokers = false;
};

// Tells the caller who needs what, never whether that exists. Null: nobody is known.
absl::Status RefusalOf(const Caller* caller, const Permission& need);
// Tells the observer.
void Report(const AccessPolicy& policy, const Caller* caller, std::string_view method,
            const Permission& need);

// For what no ACL gives, and what is asked of a controller instead of the cluster: OK for a
// super-user, and for everybody where rights do not count.
absl::Status AuthorizeSuperUser(const AccessPolicy& policy, const Caller* caller,
                                std::string_view method);

AuthorizationResult AuthorizePermissions(const AccessPolicy& policy,
                                         const AuthorizationContext& grounds, const Caller* caller,
                                         const RequiredPermissions& needs);

// Where one refused item refuses all.
absl::Status RefuseForItem(int index, const absl::Status& fault);

// Whether `caller`, null if nobody is known, may have what `request` asks for. A branch where
// authorization is off.
template <typename Request>
AuthorizationResult Authorize(const AccessPolicy& policy, const AuthorizationContext& grounds,
                              const CallerPtr& caller, const Request& request) {
  if (!policy.is_on() || (caller != nullptr && caller->is_super_user)) {
    return {};
  }
  AuthorizationResult judgement =
      AuthorizePermissions(policy, grounds, caller.get(), RequiredPermissionsOf(request));
  if constexpr (requires {
                  request.operations();
                  request.preconditions();
                }) {
    const PermissionSource& of = judgement.refused;
    if (!judgement.status.ok() && of.part != PermissionSource::Part::kRequest) {
      judgement.status = RefuseTransaction(
          request, of.part == PermissionSource::Part::kOperation ? kOperation : kPrecondition,
          of.index, judgement.status);
    }
  }
  if constexpr (requires { request.all_or_nothing(); }) {
    for (const auto& [index, fault] : judgement.items) {
      // An id that says nothing is no refusal: it is answered as one that never was.
      if (request.all_or_nothing() && judgement.status.ok() && absl::IsPermissionDenied(fault)) {
        judgement.status = RefuseForItem(index, fault);
      }
    }
  }
  return judgement;
}

}  // namespace kvorum
