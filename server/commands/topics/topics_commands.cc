#include "server/commands/topics/topics_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/claims/hand_over.h"
#include "server/commands/common/access_policy.h"
#include "server/commands/common/item_status.h"
#include "server/commands/configs/configs_commands.h"
#include "server/commands/configs/minimum_isr.h"
#include "server/commands/placement/placement_explanation.h"
#include "server/commands/placement/replica_placement.h"
#include "server/commands/placement/served_topics.h"
#include "server/commands/policies/policy_check.h"
#include "server/commands/topics/kafka_topics.h"
#include "server/commands/topics/topic_limits.h"
#include "server/commands/topics/topic_validation.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/kafka_features.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/topics/topic_names.h"
#include "server/metadata/translation_hints.h"

namespace kvorum {
namespace {

absl::Status ValidatePartitionTotal(int64_t total) {
  if (total > kMaxPartitionsPerRequest) {
    return MakeError(
        ErrorReason::POLICY_VIOLATION,
        fmt::format("the request creates {} partitions; the limit is {}, split the request", total,
                    kMaxPartitionsPerRequest));
  }
  return absl::OkStatus();
}

absl::Status NamedTwice(std::string_view name) {
  return MakeError(ErrorReason::INVALID_REQUEST,
                   fmt::format("topic {} is named more than once in the request; name it once",
                               ShownTopicName(name)));
}

// Names that occur more than once in `items`.
template <typename Items>
std::set<std::string_view> RepeatedNames(const Items& items) {
  std::set<std::string_view> seen;
  std::set<std::string_view> repeated;
  for (const auto& item : items) {
    if (!seen.insert(item.name()).second) {
      repeated.insert(item.name());
    }
  }
  return repeated;
}

// What a topic will be called in metrics must be free: in the image, and among the topics that the
// same request makes.
absl::Status ValidateNewName(std::string_view name, const CommandContext& context,
                             const std::map<std::string, std::string>& planned) {
  const MetadataImage& image = context.image;
  const TopicsImage& topics = image.topics();
  if (name == kKafkaMetadataTopic && image.kafka().is_enabled()) {
    return InvalidRequest(fmt::format("Kafka reserves the topic name '{}'; use another", name));
  }
  KVORUM_RETURN_IF_ERROR(ValidateTopicName(name));
  if (topics.Find(name) != nullptr) {
    return MakeError(
        ErrorReason::TOPIC_ALREADY_EXISTS,
        fmt::format("Topic '{}' already exists. Use another name, or delete it first", name));
  }
  const std::optional<std::string> metric_name = MetricNameOf(name);
  if (!metric_name.has_value()) {
    return absl::OkStatus();
  }
  std::string other;
  if (const Uuid* id = topics.by_metric_name.Find(*metric_name)) {
    other = *topics.Find(*id)->name;
  } else if (const auto found = planned.find(*metric_name); found != planned.end()) {
    other = found->second;
  }
  if (!other.empty()) {
    const bool is_visible = MayDescribe(context, v1::ACL_RESOURCE_TYPE_TOPIC, other);
    return MakeError(ErrorReason::INVALID_TOPIC_EXCEPTION,
                     fmt::format("topic '{}' collides with {}, since '.' and '_' are the same in "
                                 "metric names; use another name",
                                 name, is_visible ? "'" + other + "'" : "another topic"));
  }
  return absl::OkStatus();
}

absl::Status CheckExclusiveTopic(const MetadataImage& image, const v1::NewTopic& topic) {
  if (image.kafka().is_enabled()) {
    return InvalidRequest("a Kafka cluster has no exclusive topics; use a separate cluster");
  }
  if (!topic.assignments().empty() || topic.replication_factor() > 1 ||
      topic.min_insync_replicas() > 1) {
    return InvalidRequest(fmt::format(
        "topic '{}' is exclusive, so the controller gives each partition one owner; omit the "
        "assignments, the replication factor and the minimum ISR",
        topic.name()));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<BrokerList>> PlanPartitions(const CommandContext& context,
                                                       const v1::NewTopic& topic) {
  const BrokersImage& brokers = context.image.brokers();
  if (topic.exclusive()) {
    KVORUM_RETURN_IF_ERROR(CheckExclusiveTopic(context.image, topic));
  }
  if (!topic.assignments().empty()) {
    if (topic.partition_count() < -1 || topic.partition_count() > 0 ||
        topic.replication_factor() < -1 || topic.replication_factor() > 0) {
      return MakeError(
          ErrorReason::INVALID_REQUEST,
          fmt::format("topic '{}' has assignments and also a partition count of {} and "
                      "a replication factor of {}; leave both at -1 or 0",
                      topic.name(), topic.partition_count(), topic.replication_factor()));
    }
    return ValidateAssignments(topic.assignments(), AssignmentRules{}, brokers);
  }
  if (topic.partition_count() < -1) {
    return MakeError(
        ErrorReason::INVALID_PARTITIONS,
        fmt::format("topic '{}' has a partition count of {}; use 1 or more, or -1 for the "
                    "default",
                    topic.name(), topic.partition_count()));
  }
  if (topic.replication_factor() < -1) {
    return MakeError(
        ErrorReason::INVALID_REPLICATION_FACTOR,
        fmt::format("topic '{}' has a replication factor of {}; use 1 or more, or -1 for "
                    "the default",
                    topic.name(), topic.replication_factor()));
  }
  PlacementSpec spec{std::max(topic.partition_count(), 1), topic.replication_factor(), nullptr};
  if (topic.exclusive()) {
    return std::vector<BrokerList>(static_cast<size_t>(spec.partition_count), {kNoOwner});
  }
  KVORUM_ASSIGN_OR_RETURN(const BrokersImage serving, BrokersServing(context.image, topic.name()));
  if (spec.replication_factor <= 0) {
    // Every such broker counts, because a topic keeps its factor after a restart or a drain.
    spec.replication_factor =
        std::min(kDefaultReplicationFactor, static_cast<int32_t>(serving.brokers.size()));
  }
  return PlaceReplicas(spec, serving, context.random);
}

Uuid DrawTopicId(const CommandContext& context) {
  Uuid id = Uuid::FromRandom(context.random);
  while (context.image.topics().Find(id) != nullptr ||
         (context.image.kafka().is_enabled() && !IsKafkaTopicId(id))) {
    id = Uuid::FromRandom(context.random);
  }
  return id;
}

void AppendPartitions(const CommandContext& context, const Topic& topic, int32_t first_index,
                      const std::vector<BrokerList>& partitions,
                      std::vector<v1::MetadataRecord>& records) {
  int32_t index = first_index;
  for (const BrokerList& replicas : partitions) {
    // AssignOwners chooses the leader of an exclusive partition.
    *records.emplace_back().mutable_partition() =
        topic.is_exclusive ? Partition{.replicas = replicas}.ToRecord(topic.id, index)
                           : MakeNewPartition(topic.id, index, replicas, context.image.brokers());
    records.back().mutable_partition()->set_leader_epoch(
        FirstLeaderEpoch(context.image, context.generation));
    AddKafkaHints(context.image, *records.back().mutable_partition());
    ++index;
  }
}

template <typename Result>
void FillAssignments(const std::vector<BrokerList>& partitions, int32_t first_index,
                     Result& result) {
  for (size_t i = 0; i < partitions.size(); ++i) {
    v1::ReplicaAssignment& assignment = *result.add_assignments();
    assignment.set_partition_index(first_index + static_cast<int32_t>(i));
    for (const BrokerId id : partitions[i]) {
      assignment.add_replicas(id.value());
    }
  }
}

void FillCreated(const Topic& topic, const std::vector<BrokerList>& partitions,
                 v1::CreateTopicsResponse::Result& result) {
  result.set_topic_id(topic.id.ToString());
  result.set_partition_count(static_cast<int32_t>(partitions.size()));
  result.set_replication_factor(static_cast<int32_t>(partitions.front().size()));
  result.set_min_insync_replicas(topic.min_insync_replicas);
  FillAssignments(partitions, 0, result);
}

v1::PlacementExplanation Explain(const MetadataImage& image, const Topic& topic,
                                 const std::vector<BrokerList>& partitions, bool is_manual) {
  if (topic.is_exclusive) {
    v1::PlacementExplanation explanation;
    explanation.set_summary("The partitions are spread over the nodes that serve the topic.");
    return explanation;
  }
  return ExplainPlacement(partitions, is_manual,
                          is_manual ? image.brokers() : BrokersServing(image, *topic.name).value());
}

// The topic that `request` asks for, without its partitions.
absl::StatusOr<Topic> PlanTopic(const CommandContext& context, const v1::NewTopic& request) {
  if (request.min_insync_replicas() < 0 ||
      request.min_insync_replicas() > static_cast<int32_t>(kMaxReplicas)) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("topic '{}' has min_insync_replicas {}; use 1 to {}, or 0 for "
                                 "the default",
                                 request.name(), request.min_insync_replicas(), kMaxReplicas));
  }
  Topic topic;
  topic.id = DrawTopicId(context);
  topic.is_exclusive = request.exclusive();
  topic.name = std::make_shared<const std::string>(request.name());
  for (const v1::TopicConfig& config : request.configs()) {
    if (config.name() == kMinInsyncReplicas) {
      topic.configured_min_insync_replicas = std::stoi(config.value());  // validated before
    }
  }
  topic.min_insync_replicas =
      MinInsyncInEffect(topic, context.image.topics().default_min_insync_replicas);
  return topic;
}

// Plans one topic of a request: its records and its result.
// `new_configs` counts those of the whole request.
absl::Status CreateOne(const CommandContext& context, const v1::NewTopic& request, bool explain,
                       TopicLimits& limits, PolicyCheck& policies, size_t& new_configs,
                       std::vector<v1::MetadataRecord>& records,
                       v1::CreateTopicsResponse::Result& result) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<BrokerList> partitions,
                          PlanPartitions(context, request));
  KVORUM_ASSIGN_OR_RETURN(std::vector<v1::MetadataRecord> configs,
                          PlanTopicConfigs(context, request, new_configs));
  KVORUM_ASSIGN_OR_RETURN(const Topic topic, PlanTopic(context, request));
  KVORUM_RETURN_IF_ERROR(limits.AddTopic(partitions.size()));
  KVORUM_RETURN_IF_ERROR(policies.Create(topic, partitions, configs));
  *records.emplace_back().mutable_topic() = topic.ToRecord();
  AppendPartitions(context, topic, 0, partitions, records);
  new_configs += configs.size();
  std::move(configs.begin(), configs.end(), std::back_inserter(records));
  FillCreated(topic, partitions, result);
  if (explain) {
    *result.mutable_explanation() =
        Explain(context.image, topic, partitions, !request.assignments().empty());
  }
  return absl::OkStatus();
}

int64_t RequestedPartitions(const v1::NewTopic& topic) {
  return topic.assignments().empty() ? std::max(topic.partition_count(), 1)
                                     : topic.assignments_size();
}

absl::StatusOr<std::vector<BrokerList>> PlanGrowth(const CommandContext& context,
                                                   const v1::CreatePartitionsRequest::Item& item,
                                                   const Topic& topic) {
  if (topic.is_exclusive) {
    return MakeError(
        ErrorReason::INVALID_PARTITIONS,
        fmt::format("topic '{}' is exclusive, and more partitions would give some keys "
                    "two owners; delete it and create it again",
                    item.name()));
  }
  if (item.new_partition_count() <= topic.partition_count()) {
    return MakeError(ErrorReason::INVALID_PARTITIONS,
                     fmt::format("topic '{}' already has {} partitions, and {} were requested; "
                                 "partitions can only be added",
                                 item.name(), topic.partition_count(), item.new_partition_count()));
  }
  const int32_t growth = item.new_partition_count() - topic.partition_count();
  const PlacementSpec spec{growth, topic.replication_factor(), &topic.partitions};
  if (item.assignments().empty()) {
    KVORUM_ASSIGN_OR_RETURN(const BrokersImage serving, BrokersServing(context.image, item.name()));
    return PlaceReplicas(spec, serving, context.random);
  }
  if (item.assignments_size() != growth) {
    return MakeError(ErrorReason::INVALID_REPLICA_ASSIGNMENT,
                     fmt::format("topic '{}' grows by {} partitions but has {} assignments; give "
                                 "one for each new partition, or none",
                                 item.name(), growth, item.assignments_size()));
  }
  return ValidateAssignments(item.assignments(),
                             AssignmentRules{topic.partition_count(), spec.replication_factor},
                             context.image.brokers());
}

}  // namespace

absl::StatusOr<CommandResult<v1::CreateTopicsResponse>> Execute(
    const CommandContext& context, const v1::CreateTopicsRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckItemCount("topics", request.topics_size(), kMaxTopicsPerRequest));
  int64_t total = 0;
  for (const v1::NewTopic& topic : request.topics()) {
    total += RequestedPartitions(topic);
  }
  KVORUM_RETURN_IF_ERROR(ValidatePartitionTotal(total));
  if (request.explain()) {
    KVORUM_RETURN_IF_ERROR(CheckMayExplain(request.topics_size(), context.image.brokers()));
  }

  CommandResult<v1::CreateTopicsResponse> result;
  const std::set<std::string_view> repeated = RepeatedNames(request.topics());
  std::map<std::string, std::string> planned;  // metric name to name
  size_t new_configs = 0;
  TopicLimits limits(context);
  PolicyCheck policies(context);
  for (const v1::NewTopic& topic : request.topics()) {
    v1::CreateTopicsResponse::Result& item = *result.response.add_results();
    item.set_name(topic.name());
    absl::Status status = repeated.contains(topic.name())
                              ? NamedTwice(topic.name())
                              : ValidateNewName(topic.name(), context, planned);
    if (status.ok()) {
      status = CreateOne(context, WithMinInsyncAsConfig(topic), request.explain(), limits, policies,
                         new_configs, result.records, item);
    }
    if (status.ok()) {
      planned[MetricNameOf(topic.name()).value_or(topic.name())] = topic.name();
    }
    *item.mutable_status() = ToItemStatus(status);
  }
  if (request.all_or_nothing()) {
    RefuseAllIfAny(result);
    for (v1::CreateTopicsResponse::Result& item : *result.response.mutable_results()) {
      if (item.status().code() != 0) {
        item.clear_topic_id();
        item.clear_partition_count();
        item.clear_replication_factor();
        item.clear_assignments();
        item.clear_explanation();
        item.clear_min_insync_replicas();
      }
    }
  }
  KVORUM_RETURN_IF_ERROR(CheckFitsOneBatch(result.records, kMaxRecordsOfNewTopics));
  return result;
}

absl::StatusOr<CommandResult<v1::DeleteTopicsResponse>> Execute(
    const CommandContext& context, const v1::DeleteTopicsRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckItemCount("topics", request.topics_size(), kMaxTopicsPerRequest));
  if (!context.policy.allows_topic_deletion) {
    return MakeError(ErrorReason::TOPIC_DELETION_DISABLED,
                     "topic deletion is disabled by the controllers' setting topic-deletion");
  }
  std::vector<absl::StatusOr<const Topic*>> topics;
  std::map<Uuid, int> times;  // that each is named, by name or id
  for (const v1::TopicRef& ref : request.topics()) {
    topics.push_back(ResolveTopic(context.image.topics(), ref));
    if (topics.back().ok()) {
      ++times[(*topics.back())->id];
    }
  }
  CommandResult<v1::DeleteTopicsResponse> result;
  PolicyCheck policies(context);
  for (int i = 0; i < request.topics_size(); ++i) {
    v1::DeleteTopicsResponse::Result& item = *result.response.add_results();
    item.set_name(request.topics(i).name());
    item.set_topic_id(request.topics(i).topic_id());
    absl::Status status = topics[static_cast<size_t>(i)].status();
    if (status.ok()) {
      const Topic& topic = **topics[static_cast<size_t>(i)];
      item.set_name(*topic.name);
      item.set_topic_id(topic.id.ToString());
      status = times[topic.id] > 1 ? NamedTwice(*topic.name) : policies.Delete(topic);
      if (status.ok()) {
        if (context.image.kafka().is_enabled()) {
          RemoveTopicConfigs(context.image.configs(), *topic.name, result.records);
        }
        v1::RemoveTopicRecord& record = *result.records.emplace_back().mutable_remove_topic();
        record.set_topic_id(topic.id.ToBytes());
        record.set_name(*topic.name);
      }
    }
    *item.mutable_status() = ToItemStatus(status);
  }
  if (request.all_or_nothing()) {
    RefuseAllIfAny(result);
  }
  KVORUM_RETURN_IF_ERROR(CheckFitsOneBatch(result.records));
  return result;
}

absl::StatusOr<CommandResult<v1::CreatePartitionsResponse>> Execute(
    const CommandContext& context, const v1::CreatePartitionsRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckItemCount("topics", request.topics_size(), kMaxTopicsPerRequest));
  const TopicsImage& topics = context.image.topics();
  int64_t total = 0;
  for (const v1::CreatePartitionsRequest::Item& item : request.topics()) {
    if (const Topic* topic = topics.Find(item.name())) {
      total +=
          std::max(item.new_partition_count(), topic->partition_count()) - topic->partition_count();
    }
  }
  KVORUM_RETURN_IF_ERROR(ValidatePartitionTotal(total));
  if (request.explain()) {
    KVORUM_RETURN_IF_ERROR(CheckMayExplain(request.topics_size(), context.image.brokers()));
  }

  CommandResult<v1::CreatePartitionsResponse> result;
  TopicLimits limits(context);
  PolicyCheck policies(context);
  const std::set<std::string_view> repeated = RepeatedNames(request.topics());
  for (const v1::CreatePartitionsRequest::Item& item : request.topics()) {
    v1::CreatePartitionsResponse::Result& item_result = *result.response.add_results();
    item_result.set_name(item.name());
    v1::TopicRef ref;
    ref.set_name(item.name());
    absl::StatusOr<const Topic*> topic = ResolveTopic(topics, ref);
    absl::Status status = repeated.contains(item.name()) ? NamedTwice(item.name()) : topic.status();
    if (status.ok()) {
      absl::StatusOr<std::vector<BrokerList>> partitions = PlanGrowth(context, item, **topic);
      status = partitions.ok() ? limits.AddPartitions(partitions->size()) : partitions.status();
      status = status.ok() ? policies.AddPartitions(**topic, *partitions) : status;
      if (status.ok()) {
        const int32_t first_index = (*topic)->partition_count();
        AppendPartitions(context, **topic, first_index, *partitions, result.records);
        FillAssignments(*partitions, first_index, item_result);
        if (request.explain()) {
          *item_result.mutable_explanation() =
              Explain(context.image, **topic, *partitions, !item.assignments().empty());
        }
      }
    }
    *item_result.mutable_status() = ToItemStatus(status);
  }
  if (request.all_or_nothing()) {
    RefuseAllIfAny(result);
    for (v1::CreatePartitionsResponse::Result& item : *result.response.mutable_results()) {
      if (item.status().code() != 0) {
        item.clear_assignments();
        item.clear_explanation();
      }
    }
  }
  KVORUM_RETURN_IF_ERROR(CheckFitsOneBatch(result.records));
  return result;
}

}  // namespace kvorum
