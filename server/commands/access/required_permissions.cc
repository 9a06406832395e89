#include "server/commands/access/required_permissions.h"

#include <algorithm>
#include <utility>

#include "server/commands/transactions/operations.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum {
namespace {

// A valid request with the maximum number of distinct items stays well below this limit.
constexpr size_t kMaxRequiredPermissions = 25'000;

bool SetsUnfencingOfAllBrokers(const v1::AlterConfigsRequest::Item& item) {
  return item.resource().type() == v1::CONFIG_RESOURCE_TYPE_BROKER &&
         item.resource().name().empty() &&
         std::any_of(item.operations().begin(), item.operations().end(), [](const auto& change) {
           return change.name() == kUnfenceEnable &&
                  change.operation() != v1::CONFIG_OPERATION_DELETE;
         });
}

}  // namespace

// --- collecting permissions ---

void RequiredPermissions::Begin(const MethodAccess& access,
                                const std::optional<PermissionSource>& part) {
  rule_ = &access.rule;
  part_ = part;
  switch (rule_->level()) {
    case v1::AccessRule::ON_RESOURCE:
    case v1::AccessRule::AS_BROKER:
    case v1::AccessRule::SESSION_OWNER:
      return;  // AppendPermissions names the resource
    case v1::AccessRule::ON_ANY_RESOURCE:
      return Add({.level = rule_->level(),
                  .operation = rule_->operation(),
                  .type = rule_->resource(),
                  .name = ""});
    default:
      return Add({.level = rule_->level(), .operation = rule_->operation()});
  }
}

void RequiredPermissions::Add(Permission need) {
  if (all_.size() == kMaxRequiredPermissions) {
    is_too_much_ = true;
    return;
  }
  if (part_.has_value()) {
    need.of = *part_;  // any denial refuses the whole part
  }
  all_.push_back(std::move(need));
}

Permission RequiredPermissions::ByRule(std::optional<int> item) const {
  Permission need{.level = v1::AccessRule::ON_RESOURCE,
                  .operation = rule_->operation(),
                  .type = rule_->resource(),
                  .or_on_cluster = rule_->or_on_cluster()};
  if (item.has_value()) {
    need.of = {.part = PermissionSource::Part::kItem, .index = *item};
  }
  return need;
}

void RequiredPermissions::AddName(std::string name, std::optional<int> item) {
  Permission need = ByRule(item);
  need.name = std::move(name);
  Add(std::move(need));
}

void RequiredPermissions::AddPrefix(std::string prefix) {
  Permission need = ByRule({});
  need.name = std::move(prefix);
  need.is_prefix = true;
  Add(std::move(need));
}

void RequiredPermissions::AddTopic(const v1::TopicRef& topic, std::optional<int> item) {
  Permission need = ByRule(item);
  need.name = topic.name();
  if (topic.has_topic_id()) {
    need.topic_id = ParseTopicId(topic.topic_id());
    if (!need.topic_id.has_value()) {
      return;  // it names no topic and fails validation later
    }
  }
  Add(std::move(need));
}

void RequiredPermissions::AddConfigs(const v1::ConfigResource& resource, std::optional<int> item) {
  Permission need = ByRule(item);
  need.type = v1::ACL_RESOURCE_TYPE_CLUSTER;
  if (resource.type() == v1::CONFIG_RESOURCE_TYPE_TOPIC) {
    need.type = v1::ACL_RESOURCE_TYPE_TOPIC;
    need.name = resource.name();
  } else if (resource.type() == v1::CONFIG_RESOURCE_TYPE_GROUP) {
    need.type = v1::ACL_RESOURCE_TYPE_GROUP;
    need.name = resource.name();
  }
  Add(std::move(need));
}

void RequiredPermissions::AddBroker(int32_t broker_id) {
  Add({.level = v1::AccessRule::AS_BROKER, .broker = BrokerId(broker_id)});
}

Permission PermissionToServe(std::string topic) {
  return {.level = v1::AccessRule::ON_RESOURCE,
          .operation = v1::ACL_OPERATION_CLUSTER_ACTION,
          .type = v1::ACL_RESOURCE_TYPE_TOPIC,
          .name = std::move(topic)};
}

void RequiredPermissions::AddNodeTopics(
    const google::protobuf::RepeatedPtrField<std::string>& topics) {
  for (const std::string& topic : topics) {
    Add(PermissionToServe(topic));
  }
}

void RequiredPermissions::AddSession(std::string session_id) {
  Add({.level = v1::AccessRule::SESSION_OWNER,
       .operation = v1::ACL_OPERATION_ALTER,
       .name = std::move(session_id)});
}

void RequiredPermissions::AddClusterInfo() {
  Add({.level = v1::AccessRule::ON_CLUSTER, .operation = v1::ACL_OPERATION_DESCRIBE});
}

void RequiredPermissions::AddList(std::string prefix) {
  Permission need = ByRule({});
  need.of = {.part = PermissionSource::Part::kView, .view = AnswerPart::kList};
  need.name = std::move(prefix);
  need.is_prefix = true;
  Add(std::move(need));
}

void RequiredPermissions::AddView(AnswerPart view) {
  Add({.level = v1::AccessRule::ON_CLUSTER,
       .of = {.part = PermissionSource::Part::kView, .view = view},
       .operation = v1::ACL_OPERATION_DESCRIBE});
}

// --- entries ---

void AppendPermissions(const v1::PutEntryRequest& request, RequiredPermissions& needs) {
  needs.AddName(EntryResourceName(request.namespace_(), request.key()));
  if (request.has_owner()) {
    needs.AddBroker(request.owner().broker_id());
  }
  if (!request.session_id().empty()) {
    needs.AddSession(request.session_id());
  }
  // The entry is deleted when the session ends, which the caller controls.
  if (request.has_owner() || !request.session_id().empty()) {
    needs.Add({.level = v1::AccessRule::ON_RESOURCE,
               .operation = v1::ACL_OPERATION_DELETE,
               .type = v1::ACL_RESOURCE_TYPE_ENTRY,
               .name = EntryResourceName(request.namespace_(), request.key()),
               .only_if_taking_over = true});
  }
}

void AppendPermissions(const v1::DeleteEntryRequest& request, RequiredPermissions& needs) {
  needs.AddName(EntryResourceName(request.namespace_(), request.key()));
}

namespace {

void AddEntryWrite(const std::string& name, bool sets_ttl, RequiredPermissions& needs) {
  needs.AddName(name);
  if (sets_ttl) {
    needs.Add({.level = v1::AccessRule::ON_RESOURCE,
               .operation = v1::ACL_OPERATION_DELETE,
               .type = v1::ACL_RESOURCE_TYPE_ENTRY,
               .name = name,
               .only_if_permanent = true});
  }
}

}  // namespace

void AppendPermissions(const v1::PutExpiringEntryRequest& request, RequiredPermissions& needs) {
  AddEntryWrite(EntryResourceName(request.namespace_(), request.key()), /*sets_ttl=*/true, needs);
}

void AppendPermissions(const v1::UpdateEntryRequest& request, RequiredPermissions& needs) {
  AddEntryWrite(EntryResourceName(request.namespace_(), request.key()), request.has_ttl(), needs);
}

void AppendPermissions(const v1::DeleteEntriesRequest& request, RequiredPermissions& needs) {
  if (request.names().empty()) {
    needs.AddPrefix(EntryResourceName(request.range().namespace_(), request.range().prefix()));
  }
  for (const v1::EntryKey& name : request.names()) {
    needs.AddName(EntryResourceName(name.namespace_(), name.key()));
  }
}

void AppendPermissions(const v1::GetEntriesRequest& request, RequiredPermissions& needs) {
  for (int i = 0; i < request.names_size(); ++i) {
    needs.AddName(EntryResourceName(request.names(i).namespace_(), request.names(i).key()), i);
  }
}

void AppendPermissions(const v1::GetEntryRequest& request, RequiredPermissions& needs) {
  needs.AddName(EntryResourceName(request.namespace_(), request.key()));
}

void AppendPermissions(const v1::ListEntriesRequest& request, RequiredPermissions& needs) {
  Permission need{.level = v1::AccessRule::ON_RESOURCE,
                  .of = {.part = PermissionSource::Part::kView, .view = AnswerPart::kList},
                  .operation = OperationOfList(request),
                  .type = v1::ACL_RESOURCE_TYPE_ENTRY,
                  .name = EntryResourceName(request.namespace_(), request.prefix()),
                  .is_prefix = true};
  needs.Add(std::move(need));
}

void AppendPermissions(const v1::ListEntryNamespacesRequest&, RequiredPermissions& needs) {
  needs.AddList("");
}

// --- sessions ---

void AppendPermissions(const v1::RenewSessionRequest& request, RequiredPermissions& needs) {
  needs.AddSession(request.session_id());
}

void AppendPermissions(const v1::CloseSessionRequest& request, RequiredPermissions& needs) {
  if (request.lost_sessions()) {
    needs.Add({.level = v1::AccessRule::ON_CLUSTER, .operation = v1::ACL_OPERATION_ALTER});
  } else {
    needs.AddSession(request.session_id());
  }
}

void AppendPermissions(const v1::AcquireLockRequest& request, RequiredPermissions& needs) {
  needs.AddName(EntryResourceName(request.namespace_(), request.key()));
  needs.AddSession(request.session_id());
}

// --- topics ---

void AppendPermissions(const v1::CreateTopicsRequest& request, RequiredPermissions& needs) {
  for (int i = 0; i < request.topics_size(); ++i) {
    needs.AddName(request.topics(i).name(), i);
  }
  if (request.explain()) {
    needs.AddView(AnswerPart::kExplanations);
  }
}

void AppendPermissions(const v1::DeleteTopicsRequest& request, RequiredPermissions& needs) {
  for (int i = 0; i < request.topics_size(); ++i) {
    needs.AddTopic(request.topics(i), i);
  }
}

void AppendPermissions(const v1::CreatePartitionsRequest& request, RequiredPermissions& needs) {
  for (int i = 0; i < request.topics_size(); ++i) {
    needs.AddName(request.topics(i).name(), i);
  }
  if (request.explain()) {
    needs.AddView(AnswerPart::kExplanations);
  }
}

void AppendPermissions(const v1::ListTopicsRequest& request, RequiredPermissions& needs) {
  needs.AddList(request.name_prefix());
}

void AppendPermissions(const v1::GetTopicRequest& request, RequiredPermissions& needs) {
  needs.AddTopic(request.topic());
}

void AppendPermissions(const v1::DescribePartitionsRequest& request, RequiredPermissions& needs) {
  if (request.has_topic()) {
    needs.AddTopic(request.topic());
  } else {
    needs.AddList("");
  }
}

// --- configs ---

void AppendPermissions(const v1::AlterConfigsRequest& request, RequiredPermissions& needs) {
  for (int i = 0; i < request.resources_size(); ++i) {
    needs.AddConfigs(request.resources(i).resource(), i);
    // On a restored cluster, this config suspends the write permissions of all other users.
    if (SetsUnfencingOfAllBrokers(request.resources(i))) {
      needs.Add({.level = v1::AccessRule::SUPER_USER,
                 .of = {.part = PermissionSource::Part::kItem, .index = i},
                 .only_if_restored = true});
    }
  }
}

void AppendPermissions(const v1::DescribeConfigsRequest& request, RequiredPermissions& needs) {
  for (int i = 0; i < request.resources_size(); ++i) {
    needs.AddConfigs(request.resources(i).resource(), i);
  }
}

// --- brokers ---

void AppendPermissions(const v1::RegisterBrokerRequest& request, RequiredPermissions& needs) {
  if (request.has_ephemeral_lease()) {
    needs.AddNodeTopics(request.topics());
  } else {
    needs.AddBroker(request.broker_id());
  }
}
void AppendPermissions(const v1::AlterPartitionRequest& request, RequiredPermissions& needs) {
  needs.AddBroker(request.broker_id());
}
void AppendPermissions(const v1::AssignReplicasToDirsRequest& request, RequiredPermissions& needs) {
  needs.AddBroker(request.broker_id());
}
void AppendPermissions(const v1::AllocateProducerIdsRequest& request, RequiredPermissions& needs) {
  needs.AddBroker(request.broker_id());
}
void AppendPermissions(const v1::ClaimPartitionsRequest& request, RequiredPermissions& needs) {
  needs.Add({.level = v1::AccessRule::AS_BROKER,
             .broker = BrokerId(request.broker_id()),
             .lease = BrokerEpoch(request.broker_epoch())});
}
void AppendPermissions(const v1::HeartbeatRequest& request, RequiredPermissions& needs) {
  needs.AddBroker(request.broker_id());
}
void AppendPermissions(const v1::AcknowledgeMetadataRequest& request, RequiredPermissions& needs) {
  needs.AddBroker(request.broker_id());
}
void AppendPermissions(const v1::HoldSessionRequest& request, RequiredPermissions& needs) {
  needs.AddBroker(request.broker_id());
}
void AppendPermissions(const v1::DigestMetadataRequest& request, RequiredPermissions& needs) {
  needs.AddBroker(request.broker_id());
}

// --- transactions ---

namespace {

// A precondition reveals the value that it compares, so it needs the same permission as a read.
void AppendPermissionsOf(const v1::Precondition& precondition, int index,
                         RequiredPermissions& needs) {
  const PermissionSource part{.part = PermissionSource::Part::kPrecondition, .index = index};
  switch (precondition.condition_case()) {
    case v1::Precondition::kEntry: {
      const v1::Precondition::EntryVersion& entry = precondition.entry();
      needs.BeginPart(AccessOf<v1::ListEntryNamespacesRequest>(), part);  // DESCRIBE on entries
      needs.AddName(EntryResourceName(entry.namespace_(), entry.key()));
      return;
    }
    case v1::Precondition::kEntryWrites: {
      const v1::Precondition::EntryWrites& entry = precondition.entry_writes();
      needs.BeginPart(AccessOf<v1::ListEntryNamespacesRequest>(), part);
      needs.AddName(EntryResourceName(entry.namespace_(), entry.key()));
      return;
    }
    case v1::Precondition::kRange: {
      const v1::KeyRange& range = precondition.range().range();
      needs.BeginPart(AccessOf<v1::ListEntryNamespacesRequest>(), part);
      needs.AddPrefix(EntryResourceName(range.namespace_(), range.prefix()));
      return;
    }
    case v1::Precondition::kLock:
      needs.BeginPart(AccessOf<v1::ListEntryNamespacesRequest>(), part);
      needs.AddName(EntryResourceName(precondition.lock().namespace_(), precondition.lock().key()));
      return;
    case v1::Precondition::kClaim:
      needs.BeginPart(AccessOf<v1::GetTopicRequest>(), part);
      needs.AddName(precondition.claim().topic());
      return;
    case v1::Precondition::kPartitionLeader: {
      v1::TopicRef topic;
      topic.set_topic_id(precondition.partition_leader().topic_id());
      needs.BeginPart(AccessOf<v1::GetTopicRequest>(), part);
      needs.AddTopic(topic);
      return;
    }
    case v1::Precondition::kTopic:
      needs.BeginPart(AccessOf<v1::GetTopicRequest>(), part);
      needs.AddName(precondition.topic().name());
      return;
    case v1::Precondition::kConfig:
      needs.BeginPart(AccessOf<v1::DescribeConfigsRequest>(), part);
      needs.AddConfigs(precondition.config().resource());
      return;
    case v1::Precondition::kBroker:
      needs.BeginPart(AccessOf<v1::GetBrokerRequest>(), part);
      return;
    case v1::Precondition::CONDITION_NOT_SET:
      return;
  }
}

}  // namespace

void AppendPermissions(const v1::CommitRequest& request, RequiredPermissions& needs) {
  for (int i = 0; i < request.preconditions_size() && !needs.is_too_much(); ++i) {
    AppendPermissionsOf(request.preconditions(i), i, needs);
  }
  v1::OperationResult result;
  for (int i = 0; i < request.operations_size() && !needs.is_too_much(); ++i) {
    const auto append = [&needs, i](const auto& operation, const auto& /*result*/) {
      needs.BeginPart(AccessOf<std::decay_t<decltype(operation)>>(),
                      {.part = PermissionSource::Part::kOperation, .index = i});
      AppendPermissions(operation, needs);
      return absl::OkStatus();
    };
    VisitOperation(request.operations(i), result, append).IgnoreError();  // refused when planned
  }
}

void AppendPermissions(const v1::ReportSizesRequest& request, RequiredPermissions& needs) {
  needs.AddBroker(request.broker_id());
}

}  // namespace kvorum
