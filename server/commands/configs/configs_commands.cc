#include "server/commands/configs/configs_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/common/item_status.h"
#include "server/commands/configs/kafka_config_rules.h"
#include "server/commands/configs/resource_plan.h"
#include "server/commands/partitions/rule_changes.h"
#include "server/commands/policies/policy_check.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum {
namespace {

using ResourceKey = std::pair<v1::ConfigResourceType, std::string_view>;

absl::Status CheckConfigCount(const CommandContext& context, size_t count) {
  if (count <= context.limits.max_configs) {
    return absl::OkStatus();
  }
  return MakeError(ErrorReason::LIMIT_EXCEEDED,
                   fmt::format("{} configs would be set; the limit of the cluster is {}, delete "
                               "some first",
                               count, context.limits.max_configs));
}

absl::Status ValidateBrokerName(const MetadataImage& image, std::string_view name) {
  if (name.empty()) {
    return absl::OkStatus();  // the default of all brokers
  }
  int32_t id = -1;
  const char* end = name.data() + name.size();
  const auto [next, error] = std::from_chars(name.data(), end, id);
  if (error != std::errc() || next != end || id < 0 || fmt::format("{}", id) != name) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("broker resource {} is not a broker id; use a number, or nothing "
                                 "for the default of all brokers",
                                 ShownText(name)));
  }
  // Kafka's tools also send broker configs, such as throttles, for the ids of the controllers.
  if (image.brokers().Find(BrokerId{id}) == nullptr && image.kafka().FindVoter(id) == nullptr) {
    return MakeError(ErrorReason::BROKER_ID_NOT_REGISTERED,
                     fmt::format("broker {} is not registered; register it first", id));
  }
  return absl::OkStatus();
}

bool IsMissingResource(const absl::Status& status) {
  const ErrorReason reason = GetErrorReason(status);
  return reason == ErrorReason::UNKNOWN_TOPIC_OR_PARTITION ||
         reason == ErrorReason::BROKER_ID_NOT_REGISTERED;
}

absl::StatusOr<std::vector<v1::MetadataRecord>> PlanResource(
    const CommandContext& context, const v1::AlterConfigsRequest::Item& item) {
  const bool is_kafka = context.image.kafka().is_enabled();
  absl::Status resource = ValidateConfigResource(context.image, item.resource());
  // KRaft reports an invalid config before a resource that does not exist.
  if (!resource.ok() && !(is_kafka && IsMissingResource(resource))) {
    return resource;
  }
  if (item.operations().empty() && !item.replace() && !is_kafka) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("resource {} has no operations; give at least one",
                                 ShownText(item.resource().name())));
  }
  ResourcePlan plan(context, item.resource());
  for (const auto& operation : item.operations()) {
    KVORUM_MUTANT(ConfigForgotten, if (!plan.is_empty()) break);
    KVORUM_RETURN_IF_ERROR(plan.Add(operation.name(), operation));
  }
  if (item.replace()) {
    KVORUM_RETURN_IF_ERROR(plan.DeleteOthers());
  }
  KVORUM_ASSIGN_OR_RETURN(std::vector<v1::MetadataRecord> records, plan.Finish());
  if (!item.checked_by_broker()) {
    KVORUM_RETURN_IF_ERROR(CheckNoNewCordons(context.image, records));
  }
  KVORUM_RETURN_IF_ERROR(resource);
  return records;
}

// How many more configs there are after `records`.
int64_t Growth(const MetadataImage& image, const std::vector<v1::MetadataRecord>& records) {
  int64_t growth = 0;
  for (const v1::MetadataRecord& record : records) {
    if (record.has_remove_config()) {
      --growth;
    } else if (image.configs().Find({record.config().resource_type(),
                                     record.config().resource_name(), record.config().name()}) ==
               nullptr) {
      ++growth;
    }
  }
  return growth;
}

}  // namespace

absl::Status ValidateConfigResource(const MetadataImage& image,
                                    const v1::ConfigResource& resource) {
  switch (resource.type()) {
    case v1::CONFIG_RESOURCE_TYPE_TOPIC: {
      if (image.kafka().is_enabled()) {
        KVORUM_RETURN_IF_ERROR(resource.name().empty()
                                   ? InvalidRequest("the topic name is empty; name a topic")
                                   : ValidateTopicName(resource.name()));
      }
      v1::TopicRef ref;
      ref.set_name(resource.name());
      return ResolveTopic(image.topics(), ref).status();
    }
    case v1::CONFIG_RESOURCE_TYPE_BROKER:
      return ValidateBrokerName(image, resource.name());
    case v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS:
    case v1::CONFIG_RESOURCE_TYPE_GROUP: {
      const size_t max_bytes =
          image.kafka().is_enabled() ? kMaxConfigValueBytes : kMaxConfigResourceNameBytes;
      if (resource.name().empty() || resource.name().size() > max_bytes ||
          !IsPrintableUtf8(resource.name())) {
        return MakeError(ErrorReason::INVALID_REQUEST,
                         fmt::format("resource name of {} bytes; give 1 to {} of printable UTF-8",
                                     resource.name().size(), max_bytes));
      }
      return absl::OkStatus();
    }
    default:
      return MakeError(ErrorReason::INVALID_REQUEST,
                       fmt::format("resource type {} is unknown; use TOPIC, BROKER, CLIENT_METRICS "
                                   "or GROUP",
                                   static_cast<int>(resource.type())));
  }
}

absl::StatusOr<std::vector<v1::MetadataRecord>> PlanTopicConfigs(const CommandContext& context,
                                                                 const v1::NewTopic& topic,
                                                                 size_t planned) {
  v1::ConfigResource resource;
  resource.set_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
  resource.set_name(topic.name());
  ResourcePlan plan(context, resource);
  v1::AlterConfigsRequest::Operation operation;
  operation.set_operation(v1::CONFIG_OPERATION_SET);
  for (const v1::TopicConfig& config : topic.configs()) {
    operation.set_name(config.name());
    operation.set_value(config.value());
    KVORUM_RETURN_IF_ERROR(plan.Add(config.name(), operation));
  }
  KVORUM_ASSIGN_OR_RETURN(std::vector<v1::MetadataRecord> records, plan.Finish());
  if (!records.empty()) {
    KVORUM_RETURN_IF_ERROR(CheckConfigCount(
        context, context.image.configs().configs.size() + planned + records.size()));
  }
  return records;
}

absl::StatusOr<CommandResult<v1::AlterConfigsResponse>> Execute(
    const CommandContext& context, const v1::AlterConfigsRequest& request) {
  KVORUM_RETURN_IF_ERROR(
      CheckItemCount("resources", request.resources_size(), kMaxConfigResourcesPerRequest));
  int64_t operations = 0;
  std::set<ResourceKey> seen;
  std::set<ResourceKey> repeated;
  for (const v1::AlterConfigsRequest::Item& item : request.resources()) {
    operations += item.operations_size();
    const ResourceKey key(item.resource().type(), item.resource().name());
    if (!seen.insert(key).second) {
      repeated.insert(key);
    }
  }
  if (operations > kMaxConfigOperationsPerRequest) {
    return MakeError(
        ErrorReason::POLICY_VIOLATION,
        fmt::format("the request has {} operations; the limit is {}, split the request", operations,
                    kMaxConfigOperationsPerRequest));
  }
  CommandResult<v1::AlterConfigsResponse> result;
  PolicyCheck policies(context);
  auto count = static_cast<int64_t>(context.image.configs().configs.size());
  for (const v1::AlterConfigsRequest::Item& item : request.resources()) {
    v1::AlterConfigsResponse::Result& item_result = *result.response.add_results();
    *item_result.mutable_resource() = item.resource();
    absl::StatusOr<std::vector<v1::MetadataRecord>> records =
        repeated.contains({item.resource().type(), item.resource().name()})
            ? MakeError(ErrorReason::INVALID_REQUEST,
                        fmt::format("resource {} is named more than once; name it once",
                                    ShownText(item.resource().name())))
            : PlanResource(context, item);
    if (records.ok()) {
      const int64_t growth = Growth(context.image, *records);
      absl::Status fits = growth > 0
                              ? CheckConfigCount(context, static_cast<size_t>(count + growth))
                              : absl::OkStatus();
      fits = fits.ok() ? policies.ChangeConfigs(*records) : fits;
      if (fits.ok()) {
        count += growth;
        std::move(records->begin(), records->end(), std::back_inserter(result.records));
      } else {
        records = fits;
      }
    }
    *item_result.mutable_status() = ToItemStatus(records.status());
  }
  if (request.all_or_nothing()) {
    RefuseAllIfAny(result);
  }
  KVORUM_RETURN_IF_ERROR(CheckFitsOneBatch(result.records));
  // The configs themselves stay in one commit, the last: it is cut from the back.
  result.is_atomic = !PrependPartitionUpdates(context.image, result.records);
  return result;
}

bool MayGrow(const v1::AlterConfigsRequest& request, const MetadataImage&) {
  return std::any_of(request.resources().begin(), request.resources().end(), [](const auto& item) {
    return std::any_of(item.operations().begin(), item.operations().end(), [](const auto& change) {
      return change.operation() == v1::CONFIG_OPERATION_SET ||
             change.operation() == v1::CONFIG_OPERATION_APPEND;
    });
  });
}

}  // namespace kvorum
