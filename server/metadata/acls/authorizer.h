#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "server/base/ids.h"
#include "server/metadata/acls/acls_image.h"
#include "server/metadata/acls/caller.h"

namespace kvorum {

// Evaluates the ACLs of one image for one caller (Kafka's StandardAuthorizer). Super-users may do
// everything. Otherwise a matching DENY refuses, a matching ALLOW permits, and the default is to
// refuse. Literal names, prefixes and "*" have equal precedence. A blocked caller may do nothing.
// Borrows the image and the caller. Usable on any thread.
class Authorizer {
 public:
  Authorizer(const AclsImage& acls, const Caller& caller);

  bool Allows(v1::AclOperation operation, v1::AclResourceType type, std::string_view name) const;
  bool AllowsOnCluster(v1::AclOperation operation) const;
  // Returns true if the operation is allowed on every name that begins with `prefix`. An empty
  // prefix covers all names.
  bool AllowsPrefix(v1::AclOperation operation, v1::AclResourceType type,
                    std::string_view prefix) const;
  // Returns true if the operation is allowed on at least one name in the caller's ALLOW entries.
  bool AllowsAny(v1::AclOperation operation, v1::AclResourceType type) const;

  // Returns the first name at or after `name` that may be allowed, or nullopt if there is none.
  // This lets a list skip ranges of hidden names.
  std::optional<std::string_view> NextCandidate(v1::AclOperation operation,
                                                v1::AclResourceType type,
                                                std::string_view name) const;
  // Returns the shortest prefix of `name` that a DENY covers, or nullopt if there is none. If
  // `name` is not allowed, neither is any other name with that prefix.
  std::optional<std::string_view> DeniedPrefix(v1::AclOperation operation, v1::AclResourceType type,
                                               std::string_view name) const;

  // Returns true if the caller has this broker's certificate, or may act for any broker through
  // CLUSTER_ACTION.
  bool AllowsToBe(BrokerId broker) const;
  // Returns true if the caller may act as some broker, and thus receive all metadata including
  // SCRAM credentials. An administrator's ALLOW of ALL is therefore not enough.
  bool AllowsToBeABroker() const { return is_told_all_; }

  // Returns the principals whose ACLs apply to the caller. They borrow from the caller.
  std::vector<std::string_view> Principals() const;

 private:
  struct Question {
    v1::AclOperation operation;
    v1::AclResourceType type;
    bool is_exact = false;  // only an ALLOW of exactly this operation counts
  };
  struct Answer {
    bool is_denied = false;
    bool is_allowed = false;
  };

  bool Allows(const Question& question, std::string_view name) const;
  // Returns true if a caller of the Kafka listener needs no ACL for this.
  bool AllowsWithoutAcl(const Question& question, std::string_view name) const;

  // Calls `visit` with each principal that matches the caller.
  template <typename Visitor>
  void VisitPrincipals(const Visitor& visit) const;

  // These add the ACLs of `principal` to `answer`: those with exactly this pattern, those that
  // cover `name`, and those that begin with `prefix`, respectively.
  void Ask(const Question& question, std::string_view principal, v1::AclPatternType pattern,
           std::string_view name, Answer& answer) const;
  // Stops at a denial, and returns the length of the last prefix that it has asked for.
  size_t AskWhatCovers(const Question& question, std::string_view principal, std::string_view name,
                       Answer& answer) const;
  void AskWhatIsBelow(const Question& question, std::string_view principal,
                      v1::AclPatternType pattern, std::string_view prefix, Answer& answer) const;
  bool Permits(const Question& question, const Answer& answer) const;

  const AclsImage& acls_;
  const Caller& caller_;
  const AclHost host_;
  const bool is_blocked_;
  const bool is_super_user_;
  bool is_broker_ = false;  // has a broker certificate that no DENY overrides
  bool is_told_all_ = false;
};

}  // namespace kvorum
