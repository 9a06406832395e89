#include "server/commands/access/authorization.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "client/common/text/utf8.h"
#include "server/base/errors.h"
#include "server/commands/brokers/ephemeral_nodes.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/restored_image.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum {
namespace {

using Level = v1::AccessRule;

// The item limit of requests with a result for each item (kMaxTopicsPerRequest,
// kMaxConfigResourcesPerRequest).
constexpr int kMaxItems = 1'000;

// Names are reported before they are validated. Every valid name is shorter than this.
constexpr size_t kMaxReportedNameBytes = 2'048;

const Caller& Nobody() {
  static const Caller& nobody = *new Caller{.principal = "User:ANONYMOUS", .address = ""};
  return nobody;
}

std::string_view NameOf(v1::AclOperation operation) {
  constexpr std::string_view kPrefix = "ACL_OPERATION_";
  return std::string_view(v1::AclOperation_Name(operation)).substr(kPrefix.size());
}

struct Kind {
  std::string_view name;
  std::string_view plural;
  ErrorReason reason;
};

Kind KindOf(v1::AclResourceType type) {
  switch (type) {
    case v1::ACL_RESOURCE_TYPE_TOPIC:
      return {"topic", "topics", ErrorReason::TOPIC_AUTHORIZATION_FAILED};
    case v1::ACL_RESOURCE_TYPE_GROUP:
      return {"group", "groups", ErrorReason::GROUP_AUTHORIZATION_FAILED};
    case v1::ACL_RESOURCE_TYPE_ENTRY:
      return {"entry", "entries", ErrorReason::ENTRY_AUTHORIZATION_FAILED};
    default:
      return {"cluster", "clusters", ErrorReason::CLUSTER_AUTHORIZATION_FAILED};
  }
}

std::string ShownResource(const Permission& need) {
  const Kind kind = KindOf(need.type);
  if (need.type == v1::ACL_RESOURCE_TYPE_CLUSTER) {
    return "the cluster";
  }
  if (need.level == Level::ON_ANY_RESOURCE) {
    return fmt::format("at least one {}", kind.name);
  }
  if (need.is_prefix) {
    return need.name.empty()
               ? fmt::format("all {}", kind.plural)
               : fmt::format("all {} that begin with {}", kind.plural, ShownText(need.name));
  }
  return fmt::format("{} {}{}", kind.name, ShownText(need.name),
                     need.or_on_cluster ? ", or on the cluster" : "");
}

// Explains a permission that a write needs only in some cases.
std::string_view PurposeOf(const Permission& need) {
  if (need.only_if_taking_over) {
    return " to replace it with an ephemeral entry";
  }
  return need.only_if_permanent ? " to give it a time to live" : "";
}

// Returns true for reads and broker actions, which are allowed even by permissions that may have
// been revoked after a backup.
bool IsHarmless(const Permission& need) {
  return need.level == Level::ANYBODY || need.level == Level::AS_BROKER ||
         need.of.part == PermissionSource::Part::kView ||
         need.operation == v1::ACL_OPERATION_READ || need.operation == v1::ACL_OPERATION_DESCRIBE ||
         need.operation == v1::ACL_OPERATION_DESCRIBE_CONFIGS ||
         (need.operation == v1::ACL_OPERATION_CLUSTER_ACTION &&
          need.type == v1::ACL_RESOURCE_TYPE_TOPIC);
}

// Checks the required permissions of one caller, one at a time.
class Bench {
 public:
  Bench(const AccessPolicy& policy, const AuthorizationContext& grounds, const Caller& caller,
        const std::string& method)
      : policy_(policy),
        grounds_(grounds),
        caller_(caller),
        method_(method),
        authorizer_(grounds.acls, caller),
        is_unsure_(AwaitsResume(grounds.provenance, grounds.configs)) {}

  // Returns OK if the caller has `need`, and the reason for the denial otherwise.
  absl::Status Check(const Permission& need) const {
    if (is_unsure_ && !IsHarmless(need)) {
      Tell(need);
      return MakeError(
          ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
          "the cluster was restored from a backup, which may contain permissions that were revoked "
          "later; only super-users may do this until you run `kvorumctl cluster resume`");
    }
    if (need.only_if_restored && !WasRestored(grounds_.provenance)) {
      return absl::OkStatus();
    }
    if (need.only_if_taking_over && !IsTakingOver(need.name)) {
      return absl::OkStatus();
    }
    if (need.only_if_permanent && !IsPermanentEntry(need.name)) {
      return absl::OkStatus();
    }
    switch (need.level) {
      case Level::ANYBODY:
        // KRaft describes its quorum only to callers that may describe the cluster.
        return caller_.is_kafka && method_.starts_with("QuorumService/")
                   ? Check({.level = Level::ON_CLUSTER, .operation = v1::ACL_OPERATION_DESCRIBE})
                   : absl::OkStatus();
      case Level::ON_CLUSTER:
        return authorizer_.AllowsOnCluster(need.operation) ? absl::OkStatus() : Refuse(need);
      case Level::ON_RESOURCE:
        return need.topic_id.has_value() ? CheckTopicId(need)
               : IsAllowed(need)         ? absl::OkStatus()
                                         : Refuse(need);
      case Level::AS_BROKER:
        return CheckBroker(need);
      case Level::ON_ANY_RESOURCE:
        return authorizer_.AllowsAny(need.operation, need.type) ? absl::OkStatus() : Refuse(need);
      case Level::SESSION_OWNER:
        return MayUseSession(need) ? absl::OkStatus() : Refuse(need);
      default:
        return Refuse(need);
    }
  }

 private:
  absl::Status CheckBroker(const Permission& need) const {
    const auto check_fixed_id = [&] {
      return authorizer_.AllowsToBe(need.broker) ? absl::OkStatus() : Refuse(need);
    };
    if (!need.lease.has_value() || need.broker < kFirstEphemeralId) {
      return check_fixed_id();
    }
    // A lease can outlive its registration, so the one that the call names comes first.
    const Broker* node = grounds_.brokers.Find(need.broker);
    const v1::LeaseRecord* lease = grounds_.claims.FindLease(*need.lease);
    if (lease == nullptr || lease->broker_id() != need.broker.value()) {
      lease = node == nullptr ? nullptr : grounds_.claims.FindLease(node->epoch);
    }
    if (node != nullptr && !node->is_ephemeral &&
        (lease == nullptr || lease->principal().empty())) {
      return check_fixed_id();
    }
    // Without a lease the command fails, which tells the node to register again.
    return lease == nullptr ? absl::OkStatus() : CheckLease(need, *lease, node);
  }

  // `node` is null if the lease has lost its registration.
  absl::Status CheckLease(const Permission& need, const v1::LeaseRecord& lease,
                          const Broker* node) const {
    if (!lease.principal().empty() && !caller_.HasPrincipal(lease.principal())) {
      Tell(need);
      return MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
                       fmt::format("{} did not register node {}, and cannot act for it",
                                   caller_.principal, need.broker));
    }
    const BrokerEpoch epoch(lease.broker_epoch());
    std::set<std::string> topics;
    if (node != nullptr && node->epoch == epoch) {
      topics.insert(node->topics.begin(), node->topics.end());
    } else if (!authorizer_.AllowsToBe(need.broker)) {
      // The lease of a stopping node names no topics, but can still have claims.
      topics.insert(lease.topics().begin(), lease.topics().end());
      for (const Claim* claim : grounds_.claims.OfLease(epoch)) {
        topics.insert(claim->topic_name);
      }
    }
    for (const std::string& topic : topics) {
      if (const Permission serving = PermissionToServe(topic); !IsAllowed(serving)) {
        return Refuse(serving);
      }
    }
    return absl::OkStatus();
  }

  bool IsAllowed(const Permission& need) const {
    return (need.or_on_cluster && authorizer_.AllowsOnCluster(need.operation)) ||
           (need.is_prefix ? authorizer_.AllowsPrefix(need.operation, need.type, need.name)
                           : authorizer_.Allows(need.operation, need.type, need.name));
  }

  // `name` is "namespace/key".
  const StoredEntry* FindEntry(std::string_view name) const {
    const size_t slash = name.find('/');
    return grounds_.entries.Find(name.substr(slash + 1), name.substr(0, slash));
  }

  bool IsPermanentEntry(std::string_view name) const {
    const StoredEntry* entry = FindEntry(name);
    return entry != nullptr && entry->expires_at() == 0;
  }

  // Returns true if the named entry exists and would outlive the caller's own sessions.
  bool IsTakingOver(std::string_view name) const {
    const StoredEntry* entry = FindEntry(name);
    if (entry == nullptr) {
      return false;
    }
    if (entry->has_owner()) {
      return !authorizer_.AllowsToBe(BrokerId(entry->owner().broker_id()));
    }
    const v1::SessionRecord* session = grounds_.sessions.Find(entry->session_id());
    // A lock cannot be taken over, and the write fails with ENTRY_LOCKED.
    return session == nullptr || (entry->lock_number() == 0 && !IsOwnSession(*session));
  }

  // A session that was opened without authentication has no known owner. So that it survives the
  // switch to TLS, it belongs to any caller that could have written its entries.
  bool IsOwnSession(const v1::SessionRecord& session) const {
    if (!session.principal().empty()) {
      return caller_.HasPrincipal(session.principal());
    }
    const auto [known, is_new] = owns_anonymous_.try_emplace(&session, false);
    if (is_new) {
      const auto entries = grounds_.entries.OfSession(session.session_id());
      known->second = std::all_of(entries.begin(), entries.end(), [this](const auto* entry) {
        return authorizer_.Allows(v1::ACL_OPERATION_WRITE, v1::ACL_RESOURCE_TYPE_ENTRY,
                                  EntryResourceName(entry->namespace_(), entry->key()));
      });
    }
    return known->second;
  }

  // An ended session passes here and is rejected later as expired.
  bool MayUseSession(const Permission& need) const {
    const v1::SessionRecord* session = grounds_.sessions.Find(need.name);
    return session == nullptr || IsOwnSession(*session) ||
           authorizer_.AllowsOnCluster(need.operation);
  }

  // A caller that may not describe the topic gets the same error as for an unknown id, because any
  // other response could contain the topic's name.
  absl::Status CheckTopicId(const Permission& need) const {
    Permission named = need;
    const Topic* topic = grounds_.topics.Find(*need.topic_id);
    named.name = topic == nullptr ? "" : *topic->name;
    const bool is_visible = authorizer_.Allows(v1::ACL_OPERATION_DESCRIBE, named.type, named.name);
    // Kafka lets a caller delete a hidden topic by its id.
    if ((is_visible || caller_.is_kafka) && IsAllowed(named)) {
      return absl::OkStatus();
    }
    if (topic == nullptr) {
      return UnknownTopicId(*need.topic_id);
    }
    const absl::Status refusal = Refuse(named);
    return is_visible ? refusal : UnknownTopicId(*need.topic_id);
  }

  void Tell(const Permission& need) const {
    // Filtering a response is not a denial, but it is worth reporting before ACLs are enforced.
    if (need.of.part != PermissionSource::Part::kView ||
        policy_.authorization == Authorization::kLog) {
      Report(policy_, &caller_, method_, need);
    }
  }

  absl::Status Refuse(const Permission& need) const {
    Tell(need);
    return RefusalOf(&caller_, need);
  }

  const AccessPolicy& policy_;
  const AuthorizationContext& grounds_;
  const Caller& caller_;
  const std::string& method_;
  const Authorizer authorizer_;
  const bool is_unsure_;  // true if the ACLs may be outdated after a restore
  // The results of IsOwnSession, because a transaction can name one session many times.
  mutable std::map<const v1::SessionRecord*, bool> owns_anonymous_;
};

void Hide(AnswerPart view, AuthorizationResult& decision) {
  switch (view) {
    case AnswerPart::kList:
      decision.hides_list = true;
      return;
    case AnswerPart::kExplanations:
      decision.hides_explanations = true;
      return;
    case AnswerPart::kBrokers:
      decision.hides_brokers = true;
      return;
  }
}

}  // namespace

absl::Status RefusalOf(const Caller* caller, const Permission& need) {
  if (caller == nullptr) {
    return MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
                     "the caller is not authenticated; connect with TLS and a client certificate");
  }
  const std::string& who = caller->principal;
  switch (need.level) {
    case Level::SESSION_OWNER:
      return MakeError(
          ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
          fmt::format("{} has not opened session {}, and needs {} on the cluster to act for it",
                      who, need.name, NameOf(need.operation)));
    case Level::ON_CLUSTER:
    case Level::ON_RESOURCE:
    case Level::ON_ANY_RESOURCE:
      return MakeError(
          KindOf(need.type).reason,
          fmt::format(
              "{} needs {} on {}{}; an administrator can allow it with `kvorumctl acl create`", who,
              NameOf(need.operation), ShownResource(need), PurposeOf(need)));
    case Level::AS_BROKER:
      return MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
                       fmt::format("{} is not broker {}, and needs CLUSTER_ACTION on the cluster "
                                   "to act for it",
                                   who, need.broker));
    default:
      return MakeError(
          ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
          fmt::format(
              "{} is not a super-user; use a principal that this controller's settings list as one",
              who));
  }
}

void Report(const AccessPolicy& policy, const Caller* caller, std::string_view method,
            const Permission& need) {
  if (policy.observer == nullptr) {
    return;
  }
  Denial refusal{.caller = caller == nullptr ? Nobody() : *caller,
                 .method = method,
                 .operation = {},
                 .resource = "cluster",
                 .is_permitted = policy.authorization == Authorization::kLog};
  if (need.level == Level::AS_BROKER) {
    refusal.operation = NameOf(v1::ACL_OPERATION_CLUSTER_ACTION);
    refusal.resource = fmt::format("broker:{}", need.broker);
  } else if (need.operation != v1::ACL_OPERATION_UNSPECIFIED) {
    refusal.operation = NameOf(need.operation);
    if (need.type != v1::ACL_RESOURCE_TYPE_CLUSTER) {
      refusal.resource =
          fmt::format("{}:{}{}", KindOf(need.type).name, CutText(need.name, kMaxReportedNameBytes),
                      need.is_prefix ? "*" : "");
    }
  }
  policy.observer->OnRefused(refusal);
}

absl::Status AuthorizeSuperUser(const AccessPolicy& policy, const Caller* caller,
                                std::string_view method) {
  if (!policy.is_on() || (caller != nullptr && caller->is_super_user)) {
    return absl::OkStatus();
  }
  Report(policy, caller, method, Permission());
  return policy.authorization == Authorization::kLog ? absl::OkStatus()
                                                     : RefusalOf(caller, Permission());
}

absl::Status CheckNotBlocked(const AccessPolicy& policy, const AclsImage& acls,
                             const Caller& caller, std::string_view method,
                             const Permission& need) {
  if (!policy.Blocks(acls, &caller)) {
    return absl::OkStatus();
  }
  Report({.authorization = Authorization::kOn, .observer = policy.observer}, &caller, method, need);
  return MakeError(
      KindOf(need.type).reason,
      fmt::format("{} is blocked; an administrator can undo that with `kvorumctl acl unblock`",
                  caller.principal));
}

absl::Status RefuseForItem(int index, const absl::Status& fault) {
  absl::Status status =
      MakeError(GetErrorReason(fault),
                fmt::format("item {}: {}; nothing was applied", index, MessageOf(fault)));
  SetErrorFact(status, "item_index", fmt::format("{}", index));
  return status;
}

AuthorizationResult AuthorizePermissions(const AccessPolicy& policy,
                                         const AuthorizationContext& grounds, const Caller* caller,
                                         const RequiredPermissions& needs) {
  const bool is_enforced = policy.authorization == Authorization::kOn;
  AuthorizationResult decision;
  if (policy.Blocks(grounds.acls, caller)) {
    decision.status = CheckNotBlocked(policy, grounds.acls, *caller, needs.method(),
                                      needs.all().empty() ? Permission() : needs.all().front());
    return decision;
  }
  if (!is_enforced && caller != nullptr && caller->is_kafka) {
    return decision;  // the Kafka listener has already logged what would be refused
  }
  if (caller == nullptr) {
    Report(policy, caller, needs.method(), Permission());
    decision.status = is_enforced ? RefusalOf(caller, Permission()) : absl::OkStatus();
    return decision;
  }
  const Bench bench(policy, grounds, *caller, needs.method());
  int last_item = 0;
  for (const Permission& need : needs.all()) {
    const absl::Status status = bench.Check(need);
    const bool is_item = need.of.part == PermissionSource::Part::kItem;
    last_item = is_item ? std::max(last_item, need.of.index) : last_item;
    if (status.ok() || !is_enforced) {
      continue;
    }
    if (need.of.part == PermissionSource::Part::kView) {
      Hide(need.of.view, decision);
    } else if (is_item) {
      decision.items.emplace(need.of.index, status);
    } else {
      decision.status = status;
      decision.refused = need.of;
      return decision;
    }
  }
  if (last_item >= kMaxItems && !decision.items.empty()) {
    const auto& [index, fault] = *decision.items.begin();
    decision.status = RefuseForItem(index, fault);
  } else if (needs.is_too_much() && is_enforced) {
    decision.status = MakeError(
        ErrorReason::POLICY_VIOLATION,
        fmt::format("the request names more than {} resources; split it", needs.all().size()));
  }
  return decision;
}

}  // namespace kvorum
