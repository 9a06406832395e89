#include "server/metadata/acls/authorizer.h"

#include <algorithm>
#include <string>

namespace kvorum {
namespace {

constexpr char kEveryName[] = "*";

// Returns true if an ALLOW of `allowed` implies `asked`. A DENY implies nothing, so a caller that
// may not read a resource can still be allowed to describe it.
bool IsImpliedBy(v1::AclOperation asked, v1::AclOperation allowed) {
  switch (allowed) {
    case v1::ACL_OPERATION_READ:
    case v1::ACL_OPERATION_WRITE:
    case v1::ACL_OPERATION_DELETE:
    case v1::ACL_OPERATION_ALTER:
      return asked == v1::ACL_OPERATION_DESCRIBE;
    case v1::ACL_OPERATION_ALTER_CONFIGS:
      return asked == v1::ACL_OPERATION_DESCRIBE_CONFIGS;
    default:
      return false;
  }
}

}  // namespace

Authorizer::Authorizer(const AclsImage& acls, const Caller& caller)
    : acls_(acls),
      caller_(caller),
      host_(AclHost::Parse(caller.address)),
      is_blocked_(acls.IsBlocked(caller)),
      is_super_user_(caller.is_super_user && !is_blocked_) {
  if (caller.broker_id.has_value() && !is_blocked_) {
    // Consider only ACLs that name this principal, because a wildcard DENY that is aimed at clients
    // must not fence every broker.
    Answer answer;
    for (const std::string* principal : {&caller.principal, &caller.principal_alias}) {
      Ask({v1::ACL_OPERATION_CLUSTER_ACTION, v1::ACL_RESOURCE_TYPE_CLUSTER}, *principal,
          v1::ACL_PATTERN_TYPE_LITERAL, kAclClusterName, answer);
    }
    is_broker_ = !answer.is_denied;
  }
  is_told_all_ = is_broker_ || Allows({.operation = v1::ACL_OPERATION_CLUSTER_ACTION,
                                       .type = v1::ACL_RESOURCE_TYPE_CLUSTER,
                                       .is_exact = true},
                                      kAclClusterName);
}

template <typename Visitor>
void Authorizer::VisitPrincipals(const Visitor& visit) const {
  visit(caller_.principal);
  if (!caller_.principal_alias.empty()) {
    visit(caller_.principal_alias);
  }
  visit(kEveryPrincipal);
  if (is_broker_) {
    visit(kBrokerRole);
  }
}

std::vector<std::string_view> Authorizer::Principals() const {
  std::vector<std::string_view> principals;
  VisitPrincipals([&principals](std::string_view principal) { principals.push_back(principal); });
  return principals;
}

void Authorizer::Ask(const Question& question, std::string_view principal,
                     v1::AclPatternType pattern, std::string_view name, Answer& answer) const {
  const auto ask_for = [&](const AclHost& host) {
    const AclKey first{.principal = principal,
                       .type = question.type,
                       .pattern = pattern,
                       .name = name,
                       .host = host};
    for (auto it = acls_.by_binding.lower_bound(first); it != acls_.by_binding.end(); ++it) {
      const AclKey& key = it->key;
      const bool is_range = host.kind == AclHost::Kind::kRange && key.host.kind == host.kind;
      if (key.name != name || (key.host != host && !is_range) || key.pattern != pattern ||
          key.type != question.type || key.principal != principal) {
        return;
      }
      if (is_range && !key.host.Covers(host_)) {
        continue;
      }
      const bool is_named =
          key.operation == question.operation || key.operation == v1::ACL_OPERATION_ALL;
      if (key.permission == v1::ACL_PERMISSION_DENY) {
        // A DENY of any operation also denies ALL.
        answer.is_denied =
            answer.is_denied || is_named || question.operation == v1::ACL_OPERATION_ALL;
      } else if (key.operation == question.operation ||
                 (!question.is_exact &&
                  (is_named || IsImpliedBy(question.operation, key.operation)))) {
        // Kafka compares hosts as text.
        answer.is_allowed = answer.is_allowed || !caller_.is_kafka ||
                            host.kind != AclHost::Kind::kAddress ||
                            key.host_text == host.JavaText();
      }
    }
  };
  ask_for(AclHost());
  if (host_.kind == AclHost::Kind::kAddress) {
    ask_for(host_);
    if (acls_.matches_ranges && acls_.range_count > 0) {
      ask_for({.kind = AclHost::Kind::kRange});  // visits all ranges of this resource
    }
  }
}

size_t Authorizer::AskWhatCovers(const Question& question, std::string_view principal,
                                 std::string_view name, Answer& answer) const {
  Ask(question, principal, v1::ACL_PATTERN_TYPE_LITERAL, kEveryName, answer);
  size_t length = 0;
  // A prefix may hide a shorter one in any order of names, so each length in use is looked up.
  auto it = acls_.prefix_lengths.lower_bound(AclPrefixLength{principal, question.type, 0});
  for (; !answer.is_denied && it != acls_.prefix_lengths.end() && it->key.length <= name.size() &&
         it->key.type == question.type && it->key.principal == principal;
       ++it) {
    length = it->key.length;
    Ask(question, principal, v1::ACL_PATTERN_TYPE_PREFIXED, name.substr(0, length), answer);
  }
  return length;
}

void Authorizer::AskWhatIsBelow(const Question& question, std::string_view principal,
                                v1::AclPatternType pattern, std::string_view prefix,
                                Answer& answer) const {
  const AclKey first{
      .principal = principal, .type = question.type, .pattern = pattern, .name = prefix};
  for (auto it = acls_.by_binding.lower_bound(first);
       it != acls_.by_binding.end() && !answer.is_denied; ++it) {
    const AclKey& key = it->key;
    if (!key.name.starts_with(prefix) || key.pattern != pattern || key.type != question.type ||
        key.principal != principal) {
      return;
    }
    answer.is_denied =
        key.permission == v1::ACL_PERMISSION_DENY &&
        (key.operation == question.operation || key.operation == v1::ACL_OPERATION_ALL) &&
        (key.host.kind != AclHost::Kind::kRange || acls_.matches_ranges) && key.host.Covers(host_);
  }
}

bool Authorizer::Allows(v1::AclOperation operation, v1::AclResourceType type,
                        std::string_view name) const {
  return is_super_user_ || Allows({operation, type}, name) ||
         (caller_.is_kafka && !is_blocked_ && AllowsWithoutAcl({operation, type}, name));
}

bool Authorizer::AllowsWithoutAcl(const Question& question, std::string_view name) const {
  // A Kafka broker creates its internal topics in its own name.
  if (is_broker_ && question.operation == v1::ACL_OPERATION_CREATE &&
      question.type == v1::ACL_RESOURCE_TYPE_TOPIC &&
      (name == "__consumer_offsets" || name == "__transaction_state" ||
       name == "__share_group_state")) {
    return true;
  }
  // As one of Kvorum's own settings, it does not let everyone act as a broker.
  return caller_.is_allowed_without_acl &&
         (caller_.may_be_broker_without_acl ||
          question.operation != v1::ACL_OPERATION_CLUSTER_ACTION) &&
         !acls_.HasAclFor(question.type, name);
}

bool Authorizer::Allows(const Question& question, std::string_view name) const {
  Answer answer;
  VisitPrincipals([&](std::string_view principal) {
    Ask(question, principal, v1::ACL_PATTERN_TYPE_LITERAL, name, answer);
    AskWhatCovers(question, principal, name, answer);
  });
  return Permits(question, answer);
}

bool Authorizer::AllowsOnCluster(v1::AclOperation operation) const {
  return Allows(operation, v1::ACL_RESOURCE_TYPE_CLUSTER, kAclClusterName);
}

bool Authorizer::AllowsPrefix(v1::AclOperation operation, v1::AclResourceType type,
                              std::string_view prefix) const {
  if (is_super_user_) {
    return true;
  }
  const Question question{operation, type};
  Answer answer;
  VisitPrincipals([&](std::string_view principal) {
    AskWhatCovers(question, principal, prefix, answer);
    AskWhatIsBelow(question, principal, v1::ACL_PATTERN_TYPE_LITERAL, prefix, answer);
    AskWhatIsBelow(question, principal, v1::ACL_PATTERN_TYPE_PREFIXED, prefix, answer);
  });
  return Permits(question, answer);
}

bool Authorizer::AllowsAny(v1::AclOperation operation, v1::AclResourceType type) const {
  // No ACL has an empty name, so only a wildcard covers it.
  bool is_allowed =
      is_super_user_ || (caller_.is_allowed_without_acl && Allows(operation, type, ""));
  VisitPrincipals([&](std::string_view principal) {
    const AclKey first{.principal = principal,
                       .type = type,
                       .pattern = v1::ACL_PATTERN_TYPE_UNSPECIFIED,
                       .name = {}};
    for (auto it = acls_.by_binding.lower_bound(first);
         !is_allowed && it != acls_.by_binding.end() && it->key.principal == principal &&
         it->key.type == type;
         ++it) {
      const AclKey& key = it->key;
      is_allowed = (key.operation == operation || key.operation == v1::ACL_OPERATION_ALL) &&
                   Allows({operation, type}, key.name);
    }
  });
  return is_allowed;
}

std::optional<std::string_view> Authorizer::NextCandidate(v1::AclOperation operation,
                                                          v1::AclResourceType type,
                                                          std::string_view name) const {
  const Question question{operation, type};
  if (caller_.is_allowed_without_acl || Permits(question, Answer())) {
    return name;
  }
  std::optional<std::string_view> next;
  VisitPrincipals([&](std::string_view principal) {
    Answer answer;
    AskWhatCovers(question, principal, name, answer);
    if (answer.is_allowed) {
      next = name;
      return;
    }
    // A pattern that sorts before `name` and does not cover it cannot cover a later name either.
    for (const auto pattern : {v1::ACL_PATTERN_TYPE_LITERAL, v1::ACL_PATTERN_TYPE_PREFIXED}) {
      const AclKey first{.principal = principal, .type = type, .pattern = pattern, .name = name};
      const auto it = acls_.by_binding.lower_bound(first);
      if (it != acls_.by_binding.end() && it->key.principal == principal && it->key.type == type &&
          it->key.pattern == pattern) {
        next = std::min(next.value_or(it->key.name), it->key.name);
      }
    }
  });
  return next;
}

std::optional<std::string_view> Authorizer::DeniedPrefix(v1::AclOperation operation,
                                                         v1::AclResourceType type,
                                                         std::string_view name) const {
  std::optional<size_t> shortest;
  VisitPrincipals([&](std::string_view principal) {
    Answer answer;
    const size_t length = AskWhatCovers({operation, type}, principal, name, answer);
    if (answer.is_denied) {
      shortest = std::min(shortest.value_or(length), length);
    }
  });
  return shortest.has_value() ? std::optional(name.substr(0, *shortest)) : std::nullopt;
}

bool Authorizer::AllowsToBe(BrokerId broker) const {
  return (is_broker_ && caller_.broker_id == broker) ||
         AllowsOnCluster(v1::ACL_OPERATION_CLUSTER_ACTION);
}

// A broker may read everything, because its stream already delivers the same data.
bool Authorizer::Permits(const Question& question, const Answer& answer) const {
  if (is_blocked_) {
    return false;
  }
  const bool is_read = question.operation == v1::ACL_OPERATION_READ ||
                       question.operation == v1::ACL_OPERATION_DESCRIBE ||
                       question.operation == v1::ACL_OPERATION_DESCRIBE_CONFIGS;
  return (answer.is_allowed && !answer.is_denied) || (is_read && is_told_all_ && !caller_.is_kafka);
}

}  // namespace kvorum
