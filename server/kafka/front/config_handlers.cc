#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "server/commands/configs/configs_commands.h"
#include "server/kafka/front/access.h"
#include "server/kafka/front/handlers.h"
#include "server/kafka/front/item_batch.h"
#include "server/kafka/view/names.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum::kafka {
namespace {

// Returns the reason why the configs of this type cannot be read or changed here, if there is one.
Error CheckResourceType(int8_t type) {
  if (type == kBrokerLoggerResource) {
    return {ErrorReason::INVALID_REQUEST,
            "Kvorum controllers have no Java loggers; use their setting log-level"};
  }
  if (FromKafka(kResourceTypes, type) == v1::CONFIG_RESOURCE_TYPE_UNSPECIFIED) {
    return {ErrorReason::UNSUPPORTED_VERSION,
            fmt::format("resource type {} is unknown", int{type})};
  }
  return {};
}

Error AuthorizeResource(Call& call, v1::AclOperation operation, int8_t type,
                        std::string_view name) {
  switch (type) {
    case kTopicResource:
      return Authorize(call, operation, v1::ACL_RESOURCE_TYPE_TOPIC, name);
    case kGroupResource:
      return Authorize(call, operation, v1::ACL_RESOURCE_TYPE_GROUP, name);
    default:
      return Authorize(call, operation);
  }
}

// Returns the fault that keeps the changes to a resource from being translated, if there is one.
template <typename Resource>
Error CheckChanges(Call& call, const Resource& resource) {
  if (Error refusal =
          AuthorizeResource(call, v1::ACL_OPERATION_ALTER_CONFIGS, resource.type, resource.name);
      !refusal.ok()) {
    return refusal;
  }
  if constexpr (requires { resource.configs[0].operation; }) {
    for (const auto& config : resource.configs) {
      const v1::ConfigOperation kind = FromKafka(kConfigOperations, config.operation);
      if (kind == v1::CONFIG_OPERATION_UNSPECIFIED) {
        return {ErrorReason::INVALID_REQUEST,
                fmt::format("config operation {} is unknown", int{config.operation})};
      }
      if (!config.value.has_value() && kind != v1::CONFIG_OPERATION_SET &&
          kind != v1::CONFIG_OPERATION_DELETE) {
        return {ErrorReason::INVALID_REQUEST, fmt::format("config '{}' has no value", config.name)};
      }
    }
  }
  return CheckResourceType(resource.type);
}

template <typename Config>
void FillOperation(const Config& config, v1::AlterConfigsRequest::Operation& operation) {
  v1::ConfigOperation kind = v1::CONFIG_OPERATION_SET;
  if constexpr (requires { config.operation; }) {
    kind = FromKafka(kConfigOperations, config.operation);
  }
  if (kind == v1::CONFIG_OPERATION_SET && !config.value.has_value()) {
    kind = v1::CONFIG_OPERATION_DELETE;
  }
  operation.set_name(config.name);
  operation.set_operation(kind);
  if (kind != v1::CONFIG_OPERATION_DELETE) {
    operation.set_value(config.value.value_or(""));
  }
}

// Handles both requests that change configs.
template <typename Request>
void AlterResources(const ExchangePtr<Request>& call, bool replace) {
  // A replacement may delete many configs, so each resource weighs at least this much.
  constexpr size_t kMinWeight = 50;
  ItemBatch batch(call, AdminCommand<v1::AlterConfigsRequest>(*call, call->request.validate_only),
                  kMaxConfigOperationsPerRequest);
  Mentions<std::pair<int8_t, std::string_view>> resources;
  for (const auto& resource : call->request.resources) {
    resources.Add({resource.type, resource.name});
  }
  call->response.resources.reserve(resources.size());
  for (const auto& resource : call->request.resources) {
    const int count = resources.Take({resource.type, resource.name});
    if (count == 0) {
      continue;
    }
    ResourceError& out = call->response.resources.emplace_back(
        ResourceError{.type = resource.type, .name = resource.name});
    const Error error = count > 1 ? Error(ErrorReason::INVALID_REQUEST,
                                          "the request names this resource more than once")
                                  : CheckChanges(*call, resource);
    if (!error.ok()) {
      error.CopyTo(out);
      continue;
    }
    auto& item = *batch.AddFor(out, std::max(resource.configs.size(), kMinWeight)).add_resources();
    item.mutable_resource()->set_type(FromKafka(kResourceTypes, resource.type));
    item.mutable_resource()->set_name(resource.name);
    item.set_replace(replace);
    item.set_checked_by_broker(call->is_forwarded);
    // Of several changes to one config, the last counts.
    std::map<std::string_view, v1::AlterConfigsRequest::Operation> operations;
    for (const auto& config : resource.configs) {
      FillOperation(config, operations[config.name] = {});
    }
    for (auto& [name, operation] : operations) {
      *item.add_operations() = std::move(operation);
    }
  }
  call->is_cheap =
      call->request.resources.size() == 1 && call->request.resources[0].type == kTopicResource;
  RunAndFinish(batch, call);
}

DescribeConfigsResponse::Config ToKafkaConfig(const v1::ConfigEntry& entry) {
  DescribeConfigsResponse::Config config{.name = entry.name(),
                                         .value = entry.value(),
                                         .source = ToKafka(kConfigSources, entry.source()),
                                         .type = ToKafka(kConfigTypes, entry.type())};
  for (const v1::ConfigSynonym& synonym : entry.synonyms()) {
    if (synonym.source() == v1::CONFIG_SOURCE_STATIC_DEFAULT) {
      break;  // a broker's file may set another default, which the controller cannot know
    }
    config.synonyms.push_back(
        {synonym.name(), synonym.value(), ToKafka(kConfigSources, synonym.source())});
  }
  if (!entry.documentation().empty()) {
    config.documentation = entry.documentation();
  }
  return config;
}

// Replaces the built-in default of a topic's config if the controller's properties have another.
void ApplyStaticDefault(const StaticConfigs& properties, DescribeConfigsResponse::Config& config) {
  const ConfigKeyInfo* key = FindConfigKey(v1::CONFIG_RESOURCE_TYPE_TOPIC, config.name);
  if (const std::string* value =
          key == nullptr ? nullptr : FindStaticConfig(&properties, key->broker_key)) {
    config.value = *value;
    config.source = kStaticBrokerConfig;
  }
}

// Adds the controller's file to its own configs. A stored config takes precedence.
void DescribeFile(const Exchange<DescribeConfigsRequest>& call,
                  const std::set<std::string_view>& keys,
                  std::vector<DescribeConfigsResponse::Config>& configs) {
  const int8_t default_source = ToKafka(kConfigSources, v1::CONFIG_SOURCE_STATIC_DEFAULT);
  for (const auto& [name, value] : call.state.config.file_properties) {
    if (!keys.empty() && !keys.contains(name)) {
      continue;
    }
    auto config = std::ranges::find(configs, name, &DescribeConfigsResponse::Config::name);
    if (config == configs.end()) {
      config = configs.insert(config, {.name = name, .read_only = true, .source = default_source});
    }
    if (config->source == default_source) {
      config->value = value;
      config->source = kStaticBrokerConfig;
      config->is_sensitive = !value.has_value();
    }
    if (call.request.include_synonyms) {
      config->synonyms.push_back({name, value, kStaticBrokerConfig});
    }
  }
}

// A KRaft controller describes two broker resources: the cluster-wide defaults that are set, and
// its own configuration. Here the latter consists of the stored configs, the file and the defaults.
Error DescribeResource(Exchange<DescribeConfigsRequest>& call, const MetadataImage& image,
                       const DescribeConfigsRequest::Resource& resource,
                       DescribeConfigsResponse::Resource& out) {
  if (Error refusal =
          AuthorizeResource(call, v1::ACL_OPERATION_DESCRIBE_CONFIGS, resource.type, resource.name);
      !refusal.ok()) {
    return refusal;
  }
  if (Error error = CheckResourceType(resource.type); !error.ok()) {
    return {ErrorReason::INVALID_REQUEST, *error.message};
  }
  const bool is_broker = resource.type == kBrokerResource;
  if (is_broker && !resource.name.empty() &&
      resource.name != fmt::format("{}", call.state.config.node_id)) {
    return {ErrorReason::INVALID_REQUEST,
            "a controller describes only itself; use --bootstrap-server for a broker"};
  }
  if (resource.type == kTopicResource) {
    if (const absl::Status name = ValidateTopicName(resource.name); !name.ok()) {
      return call.ErrorOf(name);
    }
  }
  v1::DescribeConfigsRequest query;
  query.set_include_synonyms(call.request.include_synonyms);
  query.set_include_documentation(call.request.include_documentation);
  v1::ConfigResource& named = *query.add_resources()->mutable_resource();
  named.set_type(FromKafka(kResourceTypes, resource.type));
  // Only a voter can have configs of its own.
  const bool is_voter = image.kafka().FindVoter(call.state.config.node_id.value()) != nullptr;
  named.set_name(is_broker && !is_voter ? "" : resource.name);
  const absl::StatusOr<v1::DescribeConfigsResponse> answer = Query({.image = image}, query);
  if (!answer.ok()) {
    return call.ErrorOf(answer.status());
  }
  std::set<std::string_view> keys;
  if (resource.keys.has_value()) {
    keys.insert(resource.keys->begin(), resource.keys->end());
  }
  for (const v1::ConfigEntry& entry : answer->results(0).configs()) {
    const bool is_listed =
        !is_broker || !resource.name.empty() || entry.source() == v1::CONFIG_SOURCE_CLUSTER_DEFAULT;
    if (is_listed && (keys.empty() || keys.contains(entry.name()))) {
      out.configs.push_back(ToKafkaConfig(entry));
      if (resource.type == kTopicResource && entry.source() == v1::CONFIG_SOURCE_STATIC_DEFAULT) {
        ApplyStaticDefault(call.state.config.static_configs, out.configs.back());
      }
    }
  }
  if (is_broker && !resource.name.empty()) {
    DescribeFile(call, keys, out.configs);
  }
  return call.ErrorOf(answer->results(0).status());
}

}  // namespace

void Handle(const ExchangePtr<AlterConfigsRequest>& call) {
  AlterResources(call, /*replace=*/true);
}

void Handle(const ExchangePtr<IncrementalAlterConfigsRequest>& call) {
  AlterResources(call, /*replace=*/false);
}

void Handle(const ExchangePtr<DescribeConfigsRequest>& call) {
  // A resource yields kilobytes, and this loop also carries the heartbeats.
  static constexpr size_t kMaxResources = 10'000;
  const auto answer = [call](const Error& refusal, const MetadataImage* image) {
    for (const DescribeConfigsRequest::Resource& resource : call->request.resources) {
      auto& out = call->response.resources.emplace_back(
          DescribeConfigsResponse::Resource{.type = resource.type, .name = resource.name});
      if (refusal.ok()) {
        DescribeResource(*call, *image, resource, out).CopyTo(out);
      } else {
        out.error_code = refusal.code;
        out.error_message = MessageOfItem(refusal, call->response.resources.size() - 1);
      }
    }
    call->Finish();
  };
  // This is checked first, so that an oversized request does not wait in memory for the image.
  if (call->request.resources.size() > kMaxResources) {
    return answer(Error(ErrorReason::POLICY_VIOLATION,
                        fmt::format("describe at most {} resources at a time", kMaxResources)),
                  nullptr);
  }
  call->backend.ReadImage(call->api, [call, answer](const absl::StatusOr<ImagePtr>& image) {
    answer(call->ErrorOf(image.status()), image.ok() ? image->get() : nullptr);
  });
}

}  // namespace kvorum::kafka
