// Implements `partition park`, `partition release` and `partition move`.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/cli.h"
#include "client/cli/commands/node_names.h"

namespace kvorum::client::cli {
namespace {

struct OwnerArgs {
  std::string topic;
  std::vector<int32_t> indexes;
  std::string node;
};

// Prints the error and returns its exit code, unless the topic is exclusive and has the partitions.
ExitCode CheckExclusivePartitions(const CommandContext& context, const OwnerArgs& args) {
  v1::GetTopicRequest request;
  request.mutable_topic()->set_name(args.topic);
  request.mutable_page()->set_page_size(1);
  const Result<v1::GetTopicResponse> answer = context.client->GetTopic(std::move(request));
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (!answer->topic().exclusive()) {
    return context.Refuse(
        fmt::format("topic {} is not exclusive; move replicas with 'kvorumctl partition reassign'",
                    args.topic));
  }
  const int32_t count = answer->topic().partition_count();
  if (const int32_t highest = std::ranges::max(args.indexes); highest >= count) {
    return context.Refuse(
        fmt::format("topic {} has no partition {}; use 0 to {}", args.topic, highest, count - 1));
  }
  return ExitCode::kOk;
}

ExitCode EditParkedPartitions(const CommandContext& context, const OwnerArgs& args,
                              v1::ConfigOperation edit, const char* done) {
  if (const ExitCode code = CheckExclusivePartitions(context, args); code != ExitCode::kOk) {
    return code;
  }
  v1::AlterConfigsRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  v1::AlterConfigsRequest::Item& item = *request.add_resources();
  item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
  item.mutable_resource()->set_name(args.topic);
  v1::AlterConfigsRequest::Operation& operation = *item.add_operations();
  const std::string list = fmt::format("{}", fmt::join(args.indexes, ","));
  operation.set_name("parked.partitions");
  operation.set_operation(edit);
  operation.set_value(list);
  return Finish(context, context.client->AlterConfigs(std::move(request)),
                [&](const v1::AlterConfigsResponse::Result& /*result*/) {
                  return fmt::format("{} partition{} {} of topic {}", done,
                                     args.indexes.size() == 1 ? "" : "s", list, args.topic);
                });
}

ExitCode ParkPartitions(const CommandContext& context, const OwnerArgs& args) {
  return EditParkedPartitions(context, args, v1::CONFIG_OPERATION_APPEND, "parked");
}

ExitCode ReleasePartitions(const CommandContext& context, const OwnerArgs& args) {
  return EditParkedPartitions(context, args, v1::CONFIG_OPERATION_SUBTRACT, "released");
}

ExitCode MoveToNode(const CommandContext& context, const OwnerArgs& args) {
  int32_t id = -1;
  ExitCode code = CheckExclusivePartitions(context, args);
  code = code == ExitCode::kOk ? ResolveBroker(context, args.node, id) : code;
  if (code != ExitCode::kOk) {
    return code;
  }
  v1::AlterPartitionReassignmentsRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  for (const int32_t index : args.indexes) {
    v1::AlterPartitionReassignmentsRequest::Item& item = *request.add_partitions();
    item.mutable_topic()->set_name(args.topic);
    item.set_partition_index(index);
    item.add_replicas(id);
  }
  return Finish(context, context.client->AlterPartitionReassignments(std::move(request)),
                [&](const v1::AlterPartitionReassignmentsResponse::Result& result) {
                  return fmt::format("moving partition {} of topic {} to {}",
                                     result.partition_index(), args.topic, args.node);
                });
}

}  // namespace

void AddPartitionOwnerCommands(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<OwnerArgs>();
  const auto add = [&](const std::string& name, const std::string& help,
                       ExitCode (*run)(const CommandContext&, const OwnerArgs&)) {
    CLI::App* verb = AddVerb(*app.get_subcommand("partition"), context, name, help, run, args);
    verb->add_option("TOPIC,--topic", args->topic, "Specify the exclusive topic")->required();
    verb->add_option("PARTITIONS,--partition", args->indexes, "Select partitions, such as 7 or 0,1")
        ->delimiter(',')
        ->required()
        ->check(AtLeast(0));
    return verb;
  };
  add("park", "Take partitions of an exclusive topic out of service", ParkPartitions);
  add("release", "Return parked partitions to service, and forget their crashes",
      ReleasePartitions);
  add("move", "Move partitions of an exclusive topic to a node", MoveToNode)
      ->add_option("--to", args->node, "Specify the node's name or id")
      ->required()
      ->check(ValidateBrokerArgument);
}

}  // namespace kvorum::client::cli
