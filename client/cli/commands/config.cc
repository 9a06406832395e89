#include <fmt/format.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/cli.h"
#include "client/cli/input.h"
#include "client/cli/kafka_ids.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

struct ConfigArgs {
  // Exactly one of these names the resource.
  std::string topic;
  std::optional<int32_t> broker;
  bool broker_default = false;
  std::string client_metrics;
  std::string group;

  std::vector<std::string> names;
  std::vector<std::string> set;  // KEY=VALUE, as the next two
  std::vector<std::string> append;
  std::vector<std::string> subtract;
  std::optional<int32_t> on_broker;
  bool all = false;
  bool synonyms = false;
  bool documentation = false;
};

void SetResource(const ConfigArgs& args, v1::ConfigResource& resource) {
  if (!args.topic.empty()) {
    resource.set_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
    resource.set_name(args.topic);
  } else if (!args.client_metrics.empty()) {
    resource.set_type(v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS);
    resource.set_name(args.client_metrics);
  } else if (!args.group.empty()) {
    resource.set_type(v1::CONFIG_RESOURCE_TYPE_GROUP);
    resource.set_name(args.group);
  } else {
    resource.set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
    resource.set_name(args.broker.has_value() ? fmt::format("{}", *args.broker) : "");
  }
}

std::string ResourceText(const v1::ConfigResource& resource) {
  return fmt::format("{} {}", EnumText(v1::ConfigResourceType_Name(resource.type())),
                     resource.name().empty() ? "(default)" : resource.name());
}

void AddOperations(const std::vector<std::string>& pairs, v1::ConfigOperation operation,
                   v1::AlterConfigsRequest::Item& item) {
  for (const std::string& pair : pairs) {
    auto [name, value] = SplitPair(pair);
    v1::AlterConfigsRequest::Operation& added = *item.add_operations();
    added.set_name(std::move(name));
    added.set_operation(operation);
    added.set_value(WithoutUnit(added.name(), value));
  }
}

ExitCode Alter(const CommandContext& context, const ConfigArgs& args) {
  v1::AlterConfigsRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  v1::AlterConfigsRequest::Item& item = *request.add_resources();
  SetResource(args, *item.mutable_resource());
  AddOperations(args.set, v1::CONFIG_OPERATION_SET, item);
  AddOperations(args.append, v1::CONFIG_OPERATION_APPEND, item);
  AddOperations(args.subtract, v1::CONFIG_OPERATION_SUBTRACT, item);
  AddOperations(args.names, v1::CONFIG_OPERATION_DELETE, item);
  if (item.operations().empty()) {
    context.err << "error: nothing to do: give KEY=VALUE, --append or --subtract\n";
    return ExitCode::kUsage;
  }
  if ((args.broker_default || args.broker.has_value()) && !context.json() && args.names.empty() &&
      IsKafkaCluster(context)) {
    context.err
        << "note: only a broker can check a config against its own file and state, such as "
           "a thread count that more than doubles. If it refuses one, it ignores all later changes "
           "until that config is unset. `kafka-configs --bootstrap-server` asks a broker first\n";
  }
  return Finish(context, context.client->AlterConfigs(std::move(request)),
                [&](const v1::AlterConfigsResponse::Result& result) {
                  return fmt::format("{} configs of {}",
                                     context.dry_run ? "would change" : "changed",
                                     ResourceText(result.resource()));
                });
}

ExitCode Get(const CommandContext& context, const ConfigArgs& args) {
  v1::DescribeConfigsRequest request;
  v1::DescribeConfigsRequest::Item& item = *request.add_resources();
  SetResource(args, *item.mutable_resource());
  item.mutable_names()->Assign(args.names.begin(), args.names.end());
  request.set_include_synonyms(args.synonyms);
  request.set_include_documentation(args.documentation);
  if (args.on_broker.has_value()) {
    request.set_broker_id(*args.on_broker);
  }
  const Result<v1::DescribeConfigsResponse> answer =
      context.client->DescribeConfigs(std::move(request));
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  const v1::DescribeConfigsResponse::Result& result = answer->results(0);
  if (context.json()) {
    context.PrintJson(*answer);
  }
  if (result.status().code() != 0) {
    return context.Fail(ItemError(result.status()));
  }
  if (context.json()) {
    return ExitCode::kOk;
  }
  const bool is_all = args.all || !args.names.empty();
  Table table({"NAME", "VALUE", "SOURCE", args.documentation ? "DOCUMENTATION" : ""});
  for (const v1::ConfigEntry& entry : result.configs()) {
    if (!is_all && entry.source() == v1::CONFIG_SOURCE_STATIC_DEFAULT) {
      continue;
    }
    table.Add({entry.name(), ValueText(entry.value()),
               EnumText(v1::ConfigSource_Name(entry.source())), entry.documentation()});
    for (const v1::ConfigSynonym& synonym : entry.synonyms()) {
      table.Add({"  " + synonym.name(), ValueText(synonym.value()),
                 EnumText(v1::ConfigSource_Name(synonym.source())), ""});
    }
  }
  for (const std::string& name : result.hidden_names()) {
    table.Add(
        {name, "(hidden)",
         EnumText(v1::ConfigSource_Name(args.broker_default ? v1::CONFIG_SOURCE_CLUSTER_DEFAULT
                                                            : v1::CONFIG_SOURCE_BROKER)),
         ""});
  }
  table.Print(context.out);
  return ExitCode::kOk;
}

using SharedConfigArgs = std::shared_ptr<ConfigArgs>;

void AddResource(CLI::App& command, const SharedConfigArgs& args) {
  CLI::Option_group* resource = command.add_option_group("resource");
  resource->add_option("--topic", args->topic, "Select a topic by name");
  resource->add_option("--broker,--broker-id", args->broker, "Select a broker by id");
  resource->add_flag("--broker-default", args->broker_default,
                     "Select the defaults for all brokers");
  resource->add_option("--client-metrics", args->client_metrics,
                       "Select a client metrics subscription by name");
  resource->add_option("--group", args->group, "Select a group by name");
  resource->require_option(1);
}

}  // namespace

void AddConfigCommands(CLI::App& app, CommandContext& context) {
  CLI::App* config =
      app.add_subcommand("config", "Manage the configs of topics, brokers and groups");
  config->require_subcommand(1);
  const auto args = std::make_shared<ConfigArgs>();
  const CLI::Validator is_pair(ValidatePair, "");

  CLI::App* get =
      AddVerb(*config, context, "get", "Show the effective configs and their sources", Get, args);
  AddResource(*get, args);
  get->add_option("KEYS", args->names, "Show only these configs (default: all that are set)");
  get->add_flag("--all", args->all, "Include static defaults");
  get->add_flag("--synonyms", args->synonyms, "Show the fallback values of each config");
  get->add_flag("--documentation", args->documentation, "Show the description of each config");
  get->add_option("--on-broker", args->on_broker,
                  "Use this broker's configs as the fallback for a topic");

  CLI::App* set = AddVerb(*config, context, "set", "Set configs", Alter, args);
  AddResource(*set, args);
  set->add_option("PAIRS", args->set, "Set these configs: KEY=VALUE")->check(is_pair);
  set->add_option("--append", args->append, "Add items to a list: KEY=ITEM,ITEM")
      ->allow_extra_args(false)
      ->check(is_pair);
  set->add_option("--subtract", args->subtract, "Remove items from a list: KEY=ITEM,ITEM")
      ->allow_extra_args(false)
      ->check(is_pair);
  AddDryRunFlag(*set, context);

  CLI::App* unset =
      AddVerb(*config, context, "unset", "Reset configs to their defaults", Alter, args);
  AddResource(*unset, args);
  unset->add_option("KEYS", args->names, "Reset these configs")->required();
  AddDryRunFlag(*unset, context);
}

}  // namespace kvorum::client::cli
