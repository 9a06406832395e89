#include "server/publish/subscription_permissions.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum::publish {
namespace {

using Filter = std::shared_ptr<const SubscriptionFilter>;

// Resolves topic ids for one caller. Borrows both members.
struct TopicLookup {
  const AuthorizationContext& grounds;
  const Caller& caller;

  // Returns null also for a topic that is hidden from the caller, so that a refusal reveals neither
  // its name nor its existence.
  const Topic* FindVisible(const Uuid& id, v1::AclOperation operation) const {
    const Topic* topic = grounds.topics.Find(id);
    const Authorizer authorizer(grounds.acls, caller);
    const auto allows = [&](v1::AclOperation asked) {
      return authorizer.Allows(asked, v1::ACL_RESOURCE_TYPE_TOPIC, *topic->name);
    };
    return topic != nullptr && (allows(operation) || allows(v1::ACL_OPERATION_DESCRIBE)) ? topic
                                                                                         : nullptr;
  }
};

void AddOnCluster(v1::AclOperation operation, RequiredPermissions& needs) {
  needs.Add({.level = v1::AccessRule::ON_CLUSTER, .operation = operation});
}

void AddOnAll(v1::AclOperation operation, v1::AclResourceType type, std::string prefix,
              RequiredPermissions& needs) {
  needs.Add({.level = v1::AccessRule::ON_RESOURCE,
             .operation = operation,
             .type = type,
             .name = std::move(prefix),
             .is_prefix = true});
}

// Requires `operation` on every topic that `filter` can match.
void AddOnTopics(v1::AclOperation operation, const v1::SubscribeFilter& filter,
                 const TopicLookup& topics, RequiredPermissions& needs) {
  constexpr auto kTopic = v1::ACL_RESOURCE_TYPE_TOPIC;
  if (filter.topic_names().empty() && filter.topic_prefixes().empty() &&
      filter.topic_ids().empty()) {
    AddOnAll(operation, kTopic, "", needs);
  }
  for (const std::string& prefix : filter.topic_prefixes()) {
    AddOnAll(operation, kTopic, prefix, needs);
  }
  const auto add_name = [&](const std::string& name) {
    needs.Add({.level = v1::AccessRule::ON_RESOURCE,
               .operation = operation,
               .type = kTopic,
               .name = name});
  };
  for (const std::string& name : filter.topic_names()) {
    add_name(name);
  }
  bool has_unknown_id = false;
  for (const std::string& text : filter.topic_ids()) {
    const std::optional<Uuid> id = ParseTopicId(text);
    const Topic* topic = id.has_value() ? topics.FindVisible(*id, operation) : nullptr;
    if (topic != nullptr) {
      add_name(*topic->name);
    } else if (!std::exchange(has_unknown_id, true)) {
      AddOnAll(operation, kTopic, "", needs);  // an unknown id can belong to any topic
    }
  }
}

// Requires READ on every entry that `filter` can match.
void AddOnEntries(const v1::SubscribeFilter& filter, RequiredPermissions& needs) {
  if (filter.entries().empty()) {
    AddOnAll(v1::ACL_OPERATION_READ, v1::ACL_RESOURCE_TYPE_ENTRY, "", needs);
  }
  for (const v1::EntryRange& range : filter.entries()) {
    needs.Add({.level = v1::AccessRule::ON_RESOURCE,
               .operation = v1::ACL_OPERATION_READ,
               .type = v1::ACL_RESOURCE_TYPE_ENTRY,
               .name = EntryResourceName(range.namespace_(), range.prefix()),
               .is_prefix = !range.exact()});
  }
}

// Returns true if `filter` names specific entities of that kind.
bool NamesSomeOf(std::string_view kind, const v1::SubscribeFilter& filter) {
  const int topics =
      filter.topic_names_size() + filter.topic_prefixes_size() + filter.topic_ids_size();
  return (kind == "topic" && topics > 0) || (kind == "entry" && !filter.entries().empty());
}

// Returns the traits of the record type named `kind`.
RecordTraits TraitsOfKind(std::string_view kind) {
  const auto* field = v1::MetadataRecord::descriptor()->FindFieldByName(std::string(kind));
  return field == nullptr ? RecordTraits()
                          : TraitsOf(static_cast<v1::MetadataRecord::RecordCase>(field->number()));
}

// Adds the permissions needed to see everything of `kind` that passes `filter`. Returns false if no
// permission is sufficient.
bool AddPermissionsOfKind(std::string_view kind, const v1::SubscribeFilter& filter,
                          const TopicLookup& topics, RequiredPermissions& needs) {
  if (kind == "topic" || kind == "partition") {
    AddOnTopics(v1::ACL_OPERATION_DESCRIBE, filter, topics, needs);
  } else if (kind == "config") {
    AddOnTopics(v1::ACL_OPERATION_DESCRIBE_CONFIGS, filter, topics, needs);
    // A topic filter also passes non-topic configs.
    AddOnCluster(v1::ACL_OPERATION_DESCRIBE_CONFIGS, needs);
  } else if (kind == "entry") {
    AddOnEntries(filter, needs);
  } else if (kind == "broker") {
    AddOnCluster(v1::ACL_OPERATION_DESCRIBE, needs);
  } else if (const v1::AclOperation right = TraitsOfKind(kind).seen_with;
             right != v1::ACL_OPERATION_UNSPECIFIED) {
    AddOnCluster(right, needs);
  } else {
    return kind == "feature_level";
  }
  return true;
}

absl::Status SecretsAreForBrokers(const Caller& caller, std::string_view kind) {
  return MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
                   fmt::format("filter.kinds has \"{}\", which only brokers may receive, and {} is "
                               "not a broker; a super-user can set broker_id to act as one",
                               kind, caller.principal));
}

// Checks that `caller` may see everything of one kind that passes the filter.
absl::Status CheckKind(const AccessPolicy& policy, const AuthorizationContext& grounds,
                       const Caller& caller,
                       const std::pair<std::string_view, const v1::SubscribeFilter&>& asked) {
  RequiredPermissions needs(AccessOf<v1::SubscribeRequest>());
  if (!AddPermissionsOfKind(asked.first, asked.second, {grounds, caller}, needs)) {
    return SecretsAreForBrokers(caller, asked.first);
  }
  return AuthorizePermissions(policy, grounds, &caller, needs).status;
}

// Narrows a filter that lists no kinds to the kinds that the caller may see.
absl::StatusOr<Filter> NarrowedFilter(const AccessPolicy& policy,
                                      const AuthorizationContext& grounds, const Caller& caller,
                                      const v1::SubscribeRequest& request) {
  const v1::SubscribeFilter& filter = request.filter();
  AccessPolicy quiet = policy;
  quiet.observer = policy.authorization == Authorization::kLog ? policy.observer : nullptr;
  v1::SubscribeRequest narrowed = request;
  for (const std::string& kind : SubscriptionFilter::AllKinds()) {
    const absl::Status status = CheckKind(quiet, grounds, caller, {kind, filter});
    if (status.ok()) {
      narrowed.mutable_filter()->add_kinds(kind);
    } else if (NamesSomeOf(kind, filter)) {
      // The filter names entities of this kind.
      return CheckKind(policy, grounds, caller, {kind, filter});
    }
  }
  if (narrowed.filter().kinds().empty() && policy.authorization == Authorization::kOn) {
    return RefusalOf(&caller, Permission());  // a filter without kinds would select everything
  }
  return SubscriptionFilter::Parse(policy.authorization == Authorization::kLog ? request
                                                                               : narrowed);
}

}  // namespace

absl::StatusOr<Filter> FilterFor(const AccessPolicy& policy, const AuthorizationContext& grounds,
                                 const CallerPtr& caller, const v1::SubscribeRequest& request) {
  const std::string& method = AccessOf<v1::SubscribeRequest>().method;
  const bool is_enforced = policy.authorization == Authorization::kOn;
  if (caller != nullptr) {
    KVORUM_RETURN_IF_ERROR(CheckNotBlocked(policy, grounds.acls, *caller, method));
  }
  if (!policy.is_on()) {
    return SubscriptionFilter::Parse(request);
  }
  if (caller == nullptr) {
    Report(policy, nullptr, method, Permission());
    return is_enforced ? RefusalOf(nullptr, Permission()) : SubscriptionFilter::Parse(request);
  }
  if (request.filter().has_hosted_by_node()) {
    RequiredPermissions needs(AccessOf<v1::SubscribeRequest>());
    needs.AddNodeTopics(request.filter().topic_names());
    KVORUM_RETURN_IF_ERROR(AuthorizePermissions(policy, grounds, caller.get(), needs).status);
    return SubscriptionFilter::Parse(request);
  }
  const Authorizer authorizer(grounds.acls, *caller);
  // A broker that has lost its role is rejected, because an empty view would tell it that all
  // topics were deleted.
  const bool is_to_be_one = request.has_broker_id() || caller->broker_id.has_value();
  const Permission to_be_it{.level = v1::AccessRule::AS_BROKER,
                            .broker = request.has_broker_id()
                                          ? BrokerId(request.broker_id())
                                          : caller->broker_id.value_or(BrokerId())};
  if (is_to_be_one && !authorizer.AllowsToBe(to_be_it.broker)) {
    Report(policy, caller.get(), method, to_be_it);
    return is_enforced ? RefusalOf(caller.get(), to_be_it) : SubscriptionFilter::Parse(request);
  }
  // A super-user counts as a broker only if it sets broker_id, so that it does not display
  // credentials by accident.
  const bool is_broker =
      request.has_broker_id() || (!caller->is_super_user && authorizer.AllowsToBeABroker());
  if (is_broker) {
    return SubscriptionFilter::Parse(request);
  }
  if (request.filter().kinds().empty()) {
    return NarrowedFilter(policy, grounds, *caller, request);
  }
  for (const std::string& kind : request.filter().kinds()) {
    const absl::Status status = CheckKind(policy, grounds, *caller, {kind, request.filter()});
    if (!status.ok() && is_enforced) {
      return status;
    }
  }
  return SubscriptionFilter::Parse(request);
}

}  // namespace kvorum::publish
