#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "server/commands/configs/kafka_config_rules.h"
#include "server/commands/topics/topics_commands.h"
#include "server/kafka/front/access.h"
#include "server/kafka/front/handlers.h"
#include "server/kafka/front/item_batch.h"
#include "server/kafka/view/names.h"
#include "server/metadata/configs/config_keys.h"

namespace kvorum::kafka {
namespace {

// A deletion writes a record for each config of a topic. So many topics fit one batch with all
// configs set.
constexpr size_t kTopicsPerCommand = 200;
// In Kvorum's API 0 means the default. Kafka refuses it, as both refuse this value.
constexpr int32_t kInvalidCount = -2;

// Adds a result for each name. Calls `add(topic, result)` if it occurs once, and else refuses it.
template <typename Topics, typename Results, typename Add>
void ForEachUniqueTopic(const Topics& topics, Results& results, Add add) {
  Mentions<std::string_view> names;
  for (const auto& topic : topics) {
    names.Add(topic.name);
  }
  results.reserve(names.size());
  for (const auto& topic : topics) {
    const int count = names.Take(topic.name);
    if (count == 0) {
      continue;
    }
    auto& result = results.emplace_back();
    result.name = topic.name;
    if (count == 1) {
      add(topic, result);
    } else {
      Error(ErrorReason::INVALID_REQUEST, "the request names this topic more than once")
          .CopyTo(result);
    }
  }
}

// Returns the refusal unless the caller may perform the operation on the topic or on the cluster.
Error AuthorizeTopicOrCluster(Call& call, v1::AclOperation operation, std::string_view topic) {
  return Allows(call, operation) ? Error()
                                 : Authorize(call, operation, v1::ACL_RESOURCE_TYPE_TOPIC, topic);
}

// Runs `batch`. If it creates something, the response waits until the brokers know of it.
template <typename Command, typename Request>
void CreateAndFinish(ItemBatch<Command>& batch, const ExchangePtr<Request>& call,
                     VisibilityWaits& waits) {
  std::move(batch).Run([call, &waits](const Error&) {
    const auto is_created = [](const auto& topic) { return topic.error_code == 0; };
    if (call->request.validate_only || std::ranges::none_of(call->response.topics, is_created)) {
      return call->Finish();
    }
    waits.Await(call->committed_end, call->deadline, [call] { call->Finish(); });
  });
}

// --- CreateTopics ---

int32_t CountOrDefault(int32_t count, int32_t configured, bool has_assignments) {
  if (count == -1) {
    return has_assignments ? 0 : configured;
  }
  return count == 0 ? kInvalidCount : count;
}

int64_t PartitionsToCreate(const CreateTopicsRequest::Topic& topic, const FrontConfig& config) {
  return topic.assignments.empty()
             ? std::max(CountOrDefault(topic.partition_count, config.default_partitions, false), 0)
             : static_cast<int64_t>(topic.assignments.size());
}

// If a config has several values, the last one wins. REQUIRES: no value is null.
std::map<std::string_view, std::string_view> OwnConfigs(const CreateTopicsRequest::Topic& topic) {
  std::map<std::string_view, std::string_view> configs;
  for (const NamedValue& entry : topic.configs) {
    configs[entry.name] = *entry.value;
  }
  return configs;
}

void FillNewTopic(const CreateTopicsRequest::Topic& topic, const FrontConfig& config,
                  v1::NewTopic& out) {
  const bool has_assignments = !topic.assignments.empty();
  out.set_name(topic.name);
  out.set_replication_factor(
      CountOrDefault(topic.replication_factor, config.default_replication_factor, has_assignments));
  // If both counts are invalid, Kafka reports the replication factor.
  if (out.replication_factor() >= 0) {
    out.set_partition_count(
        CountOrDefault(topic.partition_count, config.default_partitions, has_assignments));
  }
  for (const CreateTopicsRequest::Assignment& assignment : topic.assignments) {
    v1::ReplicaAssignment& replicas = *out.add_assignments();
    replicas.set_partition_index(assignment.index);
    replicas.mutable_replicas()->Assign(assignment.broker_ids.begin(), assignment.broker_ids.end());
  }
  for (const auto& [name, value] : OwnConfigs(topic)) {
    v1::TopicConfig& added = *out.add_configs();
    added.set_name(std::string(name));
    added.set_value(std::string(value));
  }
}

// Returns every config of a new topic with the value that is in effect.
std::vector<CreateTopicsResponse::Config> EffectiveConfigs(
    const ClusterState& state, const CreateTopicsRequest::Topic& topic) {
  const auto own = OwnConfigs(topic);
  const ConfigsImage& configs = *state.image.configs;
  const std::string self = fmt::format("{}", state.config.node_id);
  std::vector<CreateTopicsResponse::Config> effective;
  for (const ConfigKeyInfo& key : ConfigKeysOf(v1::CONFIG_RESOURCE_TYPE_TOPIC)) {
    std::string value(KafkaDefaultOf(key));
    int8_t source = ToKafka(kConfigSources, v1::CONFIG_SOURCE_STATIC_DEFAULT);
    if (const auto set = own.find(key.name); set != own.end()) {
      value = set->second;
      source = ToKafka(kConfigSources, v1::CONFIG_SOURCE_TOPIC);
    } else if (const std::string* of_self =
                   configs.Find({v1::CONFIG_RESOURCE_TYPE_BROKER, self, key.broker_key})) {
      value = *of_self;
      source = ToKafka(kConfigSources, v1::CONFIG_SOURCE_BROKER);
    } else if (const std::string* of_cluster =
                   configs.Find({v1::CONFIG_RESOURCE_TYPE_BROKER, {}, key.broker_key})) {
      value = *of_cluster;
      source = ToKafka(kConfigSources, v1::CONFIG_SOURCE_CLUSTER_DEFAULT);
    } else if (const std::string* of_file =
                   FindStaticConfig(&state.config.static_configs, key.broker_key)) {
      value = *of_file;
      source = kStaticBrokerConfig;
    }
    effective.push_back(
        {.name = std::string(key.name), .value = std::move(value), .source = source});
  }
  // Internal configs are listed only if the topic sets them.
  for (const auto& [name, value] : own) {
    if (std::ranges::count(effective, name, &CreateTopicsResponse::Config::name) == 0) {
      effective.push_back({.name = std::string(name),
                           .value = std::string(value),
                           .source = ToKafka(kConfigSources, v1::CONFIG_SOURCE_TOPIC)});
    }
  }
  return effective;
}

void FillCreated(Exchange<CreateTopicsRequest>& call, const CreateTopicsRequest::Topic& topic,
                 const v1::CreateTopicsResponse::Result& result, CreateTopicsResponse::Topic& out) {
  constexpr int16_t kFirstVersionWithConfigs = 5;
  out.id = Uuid::Parse(result.topic_id()).value_or(Uuid());
  if (!Allows(call, v1::ACL_OPERATION_DESCRIBE_CONFIGS, v1::ACL_RESOURCE_TYPE_TOPIC, topic.name)) {
    out.config_error_code = GetErrorInfo(ErrorReason::TOPIC_AUTHORIZATION_FAILED).kafka_code;
    return;
  }
  out.partition_count = result.partition_count();
  out.replication_factor = static_cast<int16_t>(result.replication_factor());
  if (call.version >= kFirstVersionWithConfigs) {
    out.configs = EffectiveConfigs(call.state, topic);
  }
}

// Returns the fault that keeps a topic from being translated, if it has one.
Error CheckCreatable(Call& call, const CreateTopicsRequest::Topic& topic,
                     int64_t total_partitions) {
  if (Error refusal = AuthorizeTopicOrCluster(call, v1::ACL_OPERATION_CREATE, topic.name);
      !refusal.ok()) {
    return refusal;
  }
  if (total_partitions > kMaxPartitionsPerRequest) {
    return {ErrorReason::POLICY_VIOLATION,
            fmt::format("the request creates {} partitions; the limit is {}", total_partitions,
                        kMaxPartitionsPerRequest)};
  }
  for (const NamedValue& entry : topic.configs) {
    if (!entry.value.has_value()) {
      return {ErrorReason::INVALID_CONFIG, fmt::format("config '{}' has no value", entry.name)};
    }
  }
  return {};
}

// --- DeleteTopics ---

// Returns the topics of the request in the form of the newest version, each once. Refuses those
// that it names twice, or by both name and id, or by neither.
std::vector<DeleteTopicsResponse::Topic> TopicsToDelete(const DeleteTopicsRequest& request) {
  std::vector<DeleteTopicsRequest::Topic> named = request.topics;
  for (const std::string& name : request.topic_names) {
    named.push_back({.name = name});
  }
  std::vector<DeleteTopicsResponse::Topic> topics;
  std::map<std::pair<std::optional<std::string>, Uuid>, size_t> positions;
  for (const DeleteTopicsRequest::Topic& topic : named) {
    const auto [position, is_new] = positions.try_emplace({topic.name, topic.id}, topics.size());
    if (is_new) {
      topics.push_back({.name = topic.name, .id = topic.id});
    }
    if (topic.name.has_value() != topic.id.is_zero()) {
      Error(ErrorReason::INVALID_REQUEST, "give either a topic's name or its id")
          .CopyTo(topics[position->second]);
    } else if (!is_new) {
      Error(ErrorReason::INVALID_REQUEST, "the request names this topic more than once")
          .CopyTo(topics[position->second]);
    }
  }
  return topics;
}

// Authorizes a caller who lacks DELETE on the cluster. Only a caller who may describe the topic
// learns whether its name exists, or which name an id has.
Error AuthorizeDeletion(Call& call, const TopicsImage& topics, DeleteTopicsResponse::Topic& out) {
  constexpr v1::AclResourceType kTopic = v1::ACL_RESOURCE_TYPE_TOPIC;
  if (out.name.has_value()) {
    Error hidden = Authorize(call, v1::ACL_OPERATION_DESCRIBE, kTopic, *out.name);
    if (!hidden.ok()) {
      return hidden;
    }
    return topics.Find(*out.name) == nullptr
               ? Error(ErrorReason::UNKNOWN_TOPIC_OR_PARTITION, "the topic does not exist")
               : Authorize(call, v1::ACL_OPERATION_DELETE, kTopic, *out.name);
  }
  const Topic* topic = topics.Find(out.id);
  if (topic == nullptr) {
    return {ErrorReason::UNKNOWN_TOPIC_ID, "no topic has this id"};
  }
  Error refusal = Authorize(call, v1::ACL_OPERATION_DELETE, kTopic, *topic->name);
  if (!refusal.ok() && Allows(call, v1::ACL_OPERATION_DESCRIBE, kTopic, *topic->name)) {
    out.name = *topic->name;
  } else if (!refusal.ok()) {
    refusal.message = "not authorized to delete the topic with this id";
  }
  return refusal;
}

void DeleteUnrefused(const ExchangePtr<DeleteTopicsRequest>& call) {
  constexpr int16_t kFirstVersionWithDisabledError = 3;
  ItemBatch batch(call, AdminCommand<v1::DeleteTopicsRequest>(*call), kTopicsPerCommand);
  for (DeleteTopicsResponse::Topic& out : call->response.topics) {
    if (out.error_code != 0) {
      continue;
    }
    const auto on_result = [&out, version = call->version](
                               const Error& error, const v1::DeleteTopicsResponse::Result& result) {
      const bool is_too_new = error.Is(ErrorReason::TOPIC_DELETION_DISABLED) &&
                              version < kFirstVersionWithDisabledError;
      (is_too_new ? Error(ErrorReason::INVALID_REQUEST, *error.message) : error).CopyTo(out);
      if (error.ok()) {
        out.name = result.name();
        out.id = Uuid::Parse(result.topic_id()).value_or(Uuid());
      }
    };
    v1::TopicRef& topic = *batch.Add(on_result).add_topics();
    if (out.name.has_value()) {
      topic.set_name(*out.name);
    } else {
      topic.set_topic_id(out.id.ToString());
    }
  }
  RunAndFinish(batch, call);
}

// --- CreatePartitions ---

void AddPartitions(const ExchangePtr<CreatePartitionsRequest>& call, const TopicsImage& topics,
                   VisibilityWaits& waits) {
  ItemBatch batch(call,
                  AdminCommand<v1::CreatePartitionsRequest>(*call, call->request.validate_only),
                  kMaxPartitionsPerRequest);
  ForEachUniqueTopic(
      call->request.topics, call->response.topics, [&](const auto& topic, auto& out) {
        if (const Error refusal =
                Authorize(*call, v1::ACL_OPERATION_ALTER, v1::ACL_RESOURCE_TYPE_TOPIC, topic.name);
            !refusal.ok()) {
          return refusal.CopyTo(out);
        }
        const Topic* current = topics.Find(topic.name);
        const int32_t first = current == nullptr ? 0 : current->partition_count();
        if (topic.assignments.has_value() && topic.assignments->empty() && current != nullptr &&
            topic.count > first) {
          Error(ErrorReason::INVALID_REPLICA_ASSIGNMENT,
                "give an assignment for each new partition")
              .CopyTo(out);
          return;
        }
        const int64_t weight =
            std::max(int64_t{topic.count} - first, kMaxPartitionsPerRequest / kMaxTopicsPerRequest);
        v1::CreatePartitionsRequest::Item& item =
            *batch.AddFor(out, static_cast<size_t>(weight)).add_topics();
        item.set_name(topic.name);
        item.set_new_partition_count(topic.count);
        for (size_t i = 0; topic.assignments.has_value() && i < topic.assignments->size(); ++i) {
          const std::vector<int32_t>& replicas = (*topic.assignments)[i].broker_ids;
          v1::ReplicaAssignment& assignment = *item.add_assignments();
          assignment.set_partition_index(first + static_cast<int32_t>(i));
          assignment.mutable_replicas()->Assign(replicas.begin(), replicas.end());
        }
      });
  CreateAndFinish(batch, call, waits);
}

}  // namespace

void Handle(const ExchangePtr<CreateTopicsRequest>& call, VisibilityWaits& waits) {
  int64_t total_partitions = 0;
  for (const CreateTopicsRequest::Topic& topic : call->request.topics) {
    total_partitions += PartitionsToCreate(topic, call->state.config);
  }
  ItemBatch batch(call, AdminCommand<v1::CreateTopicsRequest>(*call, call->request.validate_only),
                  kTopicsPerCommand);
  ForEachUniqueTopic(
      call->request.topics, call->response.topics, [&](const auto& topic, auto& out) {
        if (const Error error = CheckCreatable(*call, topic, total_partitions); !error.ok()) {
          error.CopyTo(out);
          return;
        }
        const auto on_result = [&exchange = *call, &topic, &out](
                                   const Error& error,
                                   const v1::CreateTopicsResponse::Result& result) {
          error.CopyTo(out);
          if (error.ok()) {
            FillCreated(exchange, topic, result, out);
          }
        };
        FillNewTopic(topic, call->state.config, *batch.Add(on_result).add_topics());
      });
  CreateAndFinish(batch, call, waits);
}

void Handle(const ExchangePtr<DeleteTopicsRequest>& call) {
  call->response.topics = TopicsToDelete(call->request);
  if (Allows(*call, v1::ACL_OPERATION_DELETE)) {
    return DeleteUnrefused(call);
  }
  call->backend.ReadImage(call->api, [call](const absl::StatusOr<ImagePtr>& image) {
    for (DeleteTopicsResponse::Topic& out : call->response.topics) {
      if (out.error_code == 0) {
        (image.ok() ? AuthorizeDeletion(*call, (*image)->topics(), out)
                    : call->ErrorOf(image.status()))
            .CopyTo(out);
      }
    }
    DeleteUnrefused(call);
  });
}

// Kafka's assignments have no partition numbers, so the topics' sizes are read first.
void Handle(const ExchangePtr<CreatePartitionsRequest>& call, VisibilityWaits& waits) {
  call->backend.ReadImage(call->api, [call, &waits](const absl::StatusOr<ImagePtr>& image) {
    if (image.ok()) {
      AddPartitions(call, (*image)->topics(), waits);
      return;
    }
    ForEachUniqueTopic(call->request.topics, call->response.topics,
                       [&](const auto&, auto& out) { call->ErrorOf(image.status()).CopyTo(out); });
    call->Finish();
  });
}

}  // namespace kvorum::kafka
