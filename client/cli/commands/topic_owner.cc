// Implements `topic owner`.

#include "client/cli/cli.h"
#include "client/cli/commands/owner_table.h"
#include "client/cli/kafka_ids.h"
#include "client/router.h"

namespace kvorum::client::cli {
namespace {

struct KeyOwnerArgs {
  std::string topic;
  std::string key;
};

ExitCode ShowKeyOwner(const CommandContext& context, const KeyOwnerArgs& args) {
  v1::TopicRef topic;
  topic.set_name(args.topic);
  Result<v1::GetTopicResponse> answer = ReadTopic(context, topic, kMaxListLimit);
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  v1::GetTopicResponse found = std::move(answer).value();
  if (!found.topic().exclusive() && IsKafkaCluster(context)) {
    return context.Refuse(
        fmt::format("topic {} is a Kafka topic, whose producers choose the partition", args.topic));
  }
  if (found.partitions().empty()) {
    return context.Refuse(fmt::format("topic {} has no partitions", args.topic),
                          ExitCode::kNotFound);
  }
  const v1::PartitionInfo partition =
      found.partitions(PartitionFor(args.key, found.partitions_size()));
  found.clear_partitions();
  *found.add_partitions() = partition;
  if (context.json()) {
    found.clear_placement();
    return context.PrintJson(found);
  }
  if (partition.has_owner()) {
    OwnerTable(found).Print(context.out);
  } else {
    Table table({">PARTITION", ">LEADER", "REPLICAS"});
    table.Add({CountText(partition.partition_index()), CountText(partition.leader()),
               ReplicasText(partition)});
    table.Print(context.out);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddTopicOwnerCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<KeyOwnerArgs>();
  CLI::App* owner =
      AddVerb(*app.get_subcommand("topic"), context, "owner",
              "Find the partition and the owner of a key, as routers do", ShowKeyOwner, args);
  owner->add_option("TOPIC", args->topic, "Specify the topic name")->required();
  owner->add_option("KEY", args->key, "Specify the key")->required();
}

}  // namespace kvorum::client::cli
