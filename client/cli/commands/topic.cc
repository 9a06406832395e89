#include <fmt/format.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/cli/cli.h"
#include "client/cli/commands/owner_table.h"
#include "client/cli/input.h"
#include "client/cli/kafka_ids.h"

namespace kvorum::client::cli {
namespace {

struct TopicArgs {
  std::vector<std::string> names;
  std::vector<std::string> ids;
  bool may_be_done = false;  // --if-not-exists, --if-exists
  int32_t partitions = 0;    // 0: the server's default
  int32_t added_partitions = 0;
  int32_t replication_factor = 0;
  std::vector<std::string> assignments;
  std::vector<std::string> configs;  // KEY=VALUE
  int32_t min_insync_replicas = 0;
  bool exclusive = false;
  bool explain = false;
  std::string prefix;
  int limit = kDefaultListLimit;
};

// "0:1,2,3" → partition 0 on brokers 1, 2 and 3; false: malformed.
bool ParseAssignment(const std::string& text, v1::ReplicaAssignment& assignment) {
  const size_t colon = text.find(':');
  const std::optional<int32_t> partition = ParseId(text.substr(0, colon));
  if (colon == std::string::npos || !partition.has_value()) {
    return false;
  }
  const std::optional<std::vector<int32_t>> brokers = ParseIds(text.substr(colon + 1));
  if (!brokers.has_value()) {
    return false;
  }
  assignment.set_partition_index(*partition);
  assignment.mutable_replicas()->Assign(brokers->begin(), brokers->end());
  return true;
}

// Checks all texts of a --assignment option; for CLI11, which reports what it returns.
std::string ValidateAssignment(const std::string& text) {
  v1::ReplicaAssignment assignment;
  return ParseAssignment(text, assignment)
             ? std::string()
             : fmt::format("{} is not PARTITION:BROKER,BROKER for example 0:1,2,3", text);
}

template <typename Message>
void SetAssignments(const TopicArgs& args, Message& message) {
  for (const std::string& text : args.assignments) {
    ParseAssignment(text, *message.add_assignments());
  }
}

// "0:1,2,3 1:2,3,1": what --assignment would take.
std::string AssignmentsText(const v1::CreateTopicsResponse::Result& result) {
  constexpr int kShown = 20;
  std::string text = "assignments:";
  for (int i = 0; i < result.assignments_size() && i < kShown; ++i) {
    const v1::ReplicaAssignment& assignment = result.assignments(i);
    text += fmt::format(" {}:{}", assignment.partition_index(), IdsText(assignment.replicas()));
  }
  if (result.assignments_size() > kShown) {
    text +=
        fmt::format(" and {} more (all with --output json)", result.assignments_size() - kShown);
  }
  return text;
}

// Why the replicas are where they are, under the line of the topic.
void PrintExplanation(const CommandContext& context, const v1::PlacementExplanation& explanation) {
  context.out << PlainText(explanation.summary()) << "\n";
  Table table({">BROKER", "RACK", ">REPLICAS", ">LEADERS", "WHY"});
  for (const auto& verdict : explanation.brokers()) {
    table.Add({CountText(verdict.broker_id()), verdict.rack().empty() ? "-" : verdict.rack(),
               CountText(verdict.replica_count()), CountText(verdict.leader_count()),
               verdict.reason()});
  }
  table.Print(context.out);
}

ExitCode Create(const CommandContext& context, const TopicArgs& args) {
  v1::CreateTopicsRequest request;
  v1::NewTopic* topic = request.add_topics();
  topic->set_name(args.names.front());
  topic->set_partition_count(args.partitions);
  topic->set_replication_factor(args.replication_factor);
  SetAssignments(args, *topic);
  *request.mutable_options() = context.MakeWriteOptions();
  for (const std::string& text : args.configs) {
    const auto [name, value] = SplitPair(text);
    topic->add_configs()->set_name(name);
    topic->mutable_configs(topic->configs_size() - 1)->set_value(WithoutUnit(name, value));
  }
  topic->set_exclusive(args.exclusive);
  topic->set_min_insync_replicas(args.min_insync_replicas);
  request.set_explain(args.explain);
  const auto start = std::chrono::steady_clock::now();
  const Result<v1::CreateTopicsResponse> answer = context.client->CreateTopics(std::move(request));
  const std::string elapsed = ElapsedText(std::chrono::steady_clock::now() - start);
  const ExitCode exit_code = Finish(
      context, answer,
      [&](const v1::CreateTopicsResponse::Result& result) {
        if (result.status().code() != 0) {
          return fmt::format("topic {} exists already and was not changed", result.name());
        }
        return fmt::format("{} topic {} id={} partitions={} replication-factor={} in {}",
                           context.dry_run ? "would create" : "created", result.name(),
                           result.topic_id(), result.partition_count(), result.replication_factor(),
                           elapsed);
      },
      args.may_be_done ? grpc::StatusCode::ALREADY_EXISTS : grpc::StatusCode::OK);
  if (exit_code == ExitCode::kOk && args.explain && !context.json()) {
    for (const v1::CreateTopicsResponse::Result& result : answer->results()) {
      if (result.status().code() != 0) {
        continue;
      }
      context.out << "\n" << AssignmentsText(result) << "\n";
      PrintExplanation(context, result.explanation());
    }
  }
  return exit_code;
}

ExitCode Delete(const CommandContext& context, const TopicArgs& args) {
  v1::DeleteTopicsRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  for (const std::string& name : args.names) {
    request.add_topics()->set_name(name);
  }
  for (const std::string& id : args.ids) {
    request.add_topics()->set_topic_id(FromKafkaId(id));
  }
  return Finish(
      context, context.client->DeleteTopics(std::move(request)),
      [&](const v1::DeleteTopicsResponse::Result& result) {
        if (result.status().code() != 0) {
          return fmt::format("there is no topic {}",
                             result.name().empty() ? result.topic_id() : result.name());
        }
        return fmt::format("{} topic {} id={}", context.dry_run ? "would delete" : "deleted",
                           result.name(), result.topic_id());
      },
      args.may_be_done ? grpc::StatusCode::NOT_FOUND : grpc::StatusCode::OK);
}

ExitCode Grow(const CommandContext& context, const TopicArgs& args) {
  int32_t total = args.partitions;
  if (args.added_partitions > 0) {
    v1::GetTopicRequest get;
    get.mutable_topic()->set_name(args.names.front());
    get.mutable_page()->set_page_size(1);
    const Result<v1::GetTopicResponse> topic = context.client->GetTopic(std::move(get));
    if (!topic.ok()) {
      return context.Fail(topic.error());
    }
    total = topic->topic().partition_count() + args.added_partitions;
  }
  v1::CreatePartitionsRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  v1::CreatePartitionsRequest::Item* item = request.add_topics();
  item->set_name(args.names.front());
  item->set_new_partition_count(total);
  SetAssignments(args, *item);
  return Finish(context, context.client->CreatePartitions(std::move(request)),
                [&](const v1::CreatePartitionsResponse::Result& result) {
                  return fmt::format(context.dry_run
                                         ? fmt::runtime("topic {} would have {} partitions")
                                         : fmt::runtime("topic {} has {} partitions now"),
                                     result.name(), total);
                });
}

ExitCode List(const CommandContext& context, const TopicArgs& args) {
  const Result<v1::ListTopicsResponse> answer = CollectPages<v1::ListTopicsResponse>(
      args.limit,
      [&](const v1::PageRequest& page) {
        v1::ListTopicsRequest request;
        request.set_name_prefix(args.prefix);
        *request.mutable_page() = page;
        return context.client->ListTopics(std::move(request));
      },
      [](v1::ListTopicsResponse& all, const v1::ListTopicsResponse& page) {
        all.mutable_topics()->MergeFrom(page.topics());
        return all.topics_size();
      });
  return PrintList(
      context, answer,
      Table({"NAME", "ID", ">PARTITIONS", ">REPLICATION-FACTOR", ">LEADERLESS", ">UNDER-REPLICATED",
             ">REASSIGNING"}),
      [&](Table& table) {
        const bool is_kafka = IsKafkaCluster(context);
        for (const v1::TopicInfo& topic : answer->topics()) {
          table.Add({topic.name(), is_kafka ? ToKafkaId(topic.topic_id()) : topic.topic_id(),
                     CountText(topic.partition_count()), CountText(topic.replication_factor()),
                     CountText(topic.leaderless_partition_count()),
                     CountText(topic.under_replicated_partition_count()),
                     CountText(topic.reassigning_partition_count())});
        }
      });
}

ExitCode Get(const CommandContext& context, const TopicArgs& args) {
  v1::TopicRef wanted;
  if (args.ids.empty()) {
    wanted.set_name(args.names.front());
  } else {
    wanted.set_topic_id(FromKafkaId(args.ids.front()));
  }
  const Result<v1::GetTopicResponse> answer = ReadTopic(context, wanted, args.limit);
  const ExitCode exit_code = PrintList(
      context, answer,
      Table(
          {">PARTITION", ">LEADER", "REPLICAS", "ISR", "ELR", ">LEADER-EPOCH", ">PARTITION-EPOCH"}),
      [&](Table& table) {
        const v1::TopicInfo& topic = answer->topic();
        context.out << Format(
            "topic {} id={} partitions={} replication-factor={} leaderless={}{}\n\n", topic.name(),
            IsKafkaCluster(context) ? ToKafkaId(topic.topic_id()) : topic.topic_id(),
            topic.partition_count(), topic.replication_factor(), topic.leaderless_partition_count(),
            topic.exclusive() ? " exclusive" : "");
        if (!answer->partitions().empty() && answer->partitions(0).has_owner()) {
          table = OwnerTable(*answer);
          return;
        }
        for (const v1::PartitionInfo& partition : answer->partitions()) {
          table.Add({CountText(partition.partition_index()),
                     partition.leader() < 0 ? "none" : CountText(partition.leader()),
                     ReplicasText(partition), IdsText(partition.isr()),
                     IdsText(partition.eligible_leader_replicas()),
                     CountText(partition.leader_epoch()), CountText(partition.partition_epoch())});
        }
      });
  if (answer.ok() && !context.json()) {
    PrintPlacement(answer->placement(), context.out);
  }
  return exit_code;
}

using SharedTopicArgs = std::shared_ptr<TopicArgs>;
using Action = ExitCode (*)(const CommandContext&, const TopicArgs&);

CLI::App* AddVerb(CLI::App& topic, CommandContext& context, const std::string& name,
                  const std::string& help, std::pair<SharedTopicArgs, Action> verb) {
  CLI::App* command = topic.add_subcommand(name, help);
  const auto [args, action] = std::move(verb);
  command->callback([&context, args = args, action = action] {
    context.action = [&context, args, action] { return action(context, *args); };
  });
  return command;
}

void AddName(CLI::App& command, const SharedTopicArgs& args) {
  command.add_option("NAME", args->names, "Specify the topic name")->required()->expected(1);
}

// An id is a valid name as well, so only a flag can tell them apart.
CLI::Option* AddIdsInsteadOf(CLI::Option* names, CLI::App& command, const SharedTopicArgs& args) {
  CLI::Option* ids =
      command.add_option("--id", args->ids, "Select the topic by id instead of by name");
  command.parse_complete_callback([names, ids] {
    if (names->empty() && ids->empty()) {
      throw CLI::RequiredError(names->get_name());
    }
  });
  return ids->excludes(names);
}

void AddAssignment(CLI::App& command, const SharedTopicArgs& args) {
  command
      .add_option("--assignment", args->assignments,
                  "Assign the replicas of one partition, preferred leader first: 0:1,2,3")
      ->allow_extra_args(false)
      ->check(CLI::Validator(ValidateAssignment, ""));
}

void AddLimit(CLI::App& command, const SharedTopicArgs& args) {
  command.add_option("--limit", args->limit, "Show at most this many items")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();
}

}  // namespace

void AddTopicCommands(CLI::App& app, CommandContext& context) {
  CLI::App* topic = app.add_subcommand("topic", "Create, inspect and delete topics");
  topic->require_subcommand(1);
  const auto args = std::make_shared<TopicArgs>();

  CLI::App* create = AddVerb(*topic, context, "create", "Create a topic", {args, Create});
  AddName(*create, args);
  create
      ->add_option("-p,--partitions", args->partitions, "Set the number of partitions (default: 1)")
      ->check(AtLeast(1));
  create
      ->add_option(
          "-r,--replication-factor", args->replication_factor,
          "Set the replicas per partition (default: the number of unfenced brokers, at most 3)")
      ->check(AtLeast(1));
  AddAssignment(*create, args);
  create->add_option("--config", args->configs, "Set a topic config: KEY=VALUE")
      ->allow_extra_args(false)
      ->check(CLI::Validator(ValidatePair, ""));
  create->add_flag("--exclusive", args->exclusive,
                   "Give each partition one owner at a time, among the nodes that serve the topic");
  create
      ->add_option("--min-insync-replicas", args->min_insync_replicas,
                   "Set the ISR size below which replicas that leave the ISR stay eligible to lead "
                   "(default: 1)")
      ->check(AtLeast(1));
  create->add_flag("--if-not-exists", args->may_be_done,
                   "Succeed without a change if the topic exists");
  create->add_flag("--explain", args->explain,
                   "Explain why each broker does or does not get replicas");
  AddDryRunFlag(*create, context);

  CLI::App* list = AddVerb(*topic, context, "list", "List topics by name", {args, List});
  list->add_option("--prefix", args->prefix, "List only names with this prefix");
  AddLimit(*list, args);

  CLI::App* get = AddVerb(*topic, context, "get", "Show a topic's partitions", {args, Get});
  AddIdsInsteadOf(get->add_option("NAME", args->names, "Specify the topic name")->expected(1), *get,
                  args)
      ->expected(1);
  AddLimit(*get, args);

  CLI::App* remove = AddVerb(*topic, context, "delete", "Delete topics", {args, Delete});
  AddIdsInsteadOf(remove->add_option("NAMES", args->names, "Specify the topic names"), *remove,
                  args);
  remove->add_flag("--if-exists", args->may_be_done, "Succeed if a topic does not exist");
  AddDryRunFlag(*remove, context);

  CLI::App* grow = AddVerb(*topic, context, "grow", "Add partitions to a topic", {args, Grow});
  AddName(*grow, args);
  grow->alias("add-partitions");
  CLI::Option_group* size = grow->add_option_group("size");
  size->add_option("-p,--partitions", args->partitions, "Set the new total number of partitions")
      ->check(AtLeast(1));
  size->add_option("-n,--num", args->added_partitions, "Add this many partitions")
      ->check(AtLeast(1, kMaxListLimit));
  size->require_option(1);
  AddDryRunFlag(*grow, context);
  AddAssignment(*grow, args);
}

}  // namespace kvorum::client::cli
