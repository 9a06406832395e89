#pragma once

#include <optional>
#include <string_view>

#include "server/base/ids.h"
#include "server/metadata/acls/acls_image.h"
#include "server/metadata/acls/caller.h"

namespace kvorum {

// What the access control entries of one image let one caller do (Kafka's StandardAuthorizer).
// Super-users may do everything; then any DENY refuses; then any ALLOW permits; else it is refused.
// Literal names, prefixes and "*" weigh the same. Pure: borrows both for its life; any thread.
class Authorizer {
 public:
  Authorizer(const AclsImage& acls, const Caller& caller);

  bool Allows(v1::AclOperation operation, v1::AclResourceType type, std::string_view name) const;
  bool AllowsOnCluster(v1::AclOperation operation) const;
  // The same for every name that begins with `prefix`; empty: all there are.
  bool AllowsPrefix(v1::AclOperation operation, v1::AclResourceType type,
                    std::string_view prefix) const;
  // The same for at least one name that an ALLOW of the caller names.
  bool AllowsAny(v1::AclOperation operation, v1::AclResourceType type) const;

  // The first name from `name` on that may be allowed; nullopt: none is. So that a list need not
  // look at all that it leaves out.
  std::optional<std::string_view> NextCandidate(v1::AclOperation operation,
                                                v1::AclResourceType type,
                                                std::string_view name) const;

  // To be that broker: its certificate says so, or CLUSTER_ACTION lets the caller act for any.
  bool AllowsToBe(BrokerId broker) const;
  // To be some broker, and so to be told what brokers are: keys of users, too. So an administrator
  // who may do everything is none.
  bool AllowsToBeABroker() const { return is_told_all_; }

 private:
  struct Question {
    v1::AclOperation operation;
    v1::AclResourceType type;
    bool is_exact = false;  // only an ALLOW of this very operation counts
  };
  struct Answer {
    bool is_denied = false;
    bool is_allowed = false;
  };

  bool Allows(const Question& question, std::string_view name) const;

  // Calls `visit` with each principal that the caller is.
  template <typename Visitor>
  void VisitPrincipals(const Visitor& visit) const;

  // Each adds to `answer` what is found of `principal`: for exactly this pattern; for all patterns
  // that cover `name`; for those that begin with `prefix`.
  void Ask(const Question& question, std::string_view principal, v1::AclPatternType pattern,
           std::string_view name, Answer& answer) const;
  void AskWhatCovers(const Question& question, std::string_view principal, std::string_view name,
                     Answer& answer) const;
  void AskWhatIsBelow(const Question& question, std::string_view principal,
                      v1::AclPatternType pattern, std::string_view prefix, Answer& answer) const;
  bool Permits(const Question& question, const Answer& answer) const;

  const AclsImage& acls_;
  const Caller& caller_;
  const AclHost host_;
  bool is_broker_ = false;  // by certificate, and nothing took that away
  bool is_told_all_ = false;
};

}  // namespace kvorum
