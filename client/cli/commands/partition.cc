#include <fmt/format.h>

#include <climits>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/cli/cli.h"

namespace kvorum::client::cli {
namespace {

struct PartitionArgs {
  std::string topic;
  int32_t broker = -1;
  bool under_replicated = false;
  bool offline = false;
  bool at_min_isr = false;
  int limit = kDefaultListLimit;
  std::vector<int32_t> indexes;
  bool unclean = false;
  bool yes = false;
  bool all = false;
};

// The limits of one ElectLeaders request.
constexpr int kMaxElectionTopics = 1'000;
constexpr int kMaxElectionPartitions = 10'000;

std::string StateText(const v1::PartitionInfo& partition) {
  std::string text;
  const auto add = [&text](bool holds, std::string_view what) {
    if (holds) {
      text += fmt::format("{}{}", text.empty() ? "" : ",", what);
    }
  };
  add(partition.leader() < 0, "offline");
  add(partition.isr_size() < partition.replicas_size() - partition.adding_replicas_size(),
      "under-replicated");
  add(partition.adding_replicas_size() + partition.removing_replicas_size() > 0, "reassigning");
  add(partition.leader_recovery_state() == v1::LEADER_RECOVERY_STATE_RECOVERING, "recovering");
  return text.empty() ? "ok" : text;
}

ExitCode List(const CommandContext& context, const PartitionArgs& args) {
  v1::DescribePartitionsRequest request;
  if (!args.topic.empty()) {
    request.mutable_topic()->set_name(args.topic);
  }
  if (args.broker >= 0) {
    request.set_broker_id(args.broker);
  }
  request.set_under_replicated(args.under_replicated);
  request.set_offline(args.offline);
  request.set_at_min_isr(args.at_min_isr);
  const auto answer = ListPartitions(context, request, args.limit);
  return PrintList(
      context, answer, Table({"TOPIC", ">PARTITION", ">LEADER", "REPLICAS", "ISR", "ELR", "STATE"}),
      [&](Table& table) {
        for (const v1::PartitionDescription& item : answer->partitions()) {
          const v1::PartitionInfo& partition = item.partition();
          table.Add({item.topic_name(), CountText(partition.partition_index()),
                     partition.leader() < 0 ? "none" : CountText(partition.leader()),
                     ReplicasText(partition), IdsText(partition.isr()),
                     IdsText(partition.eligible_leader_replicas()), StateText(partition)});
        }
      });
}

// Returns requests that together name every partition that needs the election.
Result<std::vector<v1::ElectLeadersRequest>> PlanElections(const CommandContext& context,
                                                           bool unclean) {
  v1::DescribePartitionsRequest filter;
  filter.set_offline(unclean);
  const auto listed = ListPartitions(context, filter, INT_MAX);
  if (!listed.ok()) {
    return listed.error();
  }
  std::vector<v1::ElectLeadersRequest> requests;
  int count = 0;
  for (const v1::PartitionDescription& item : listed->partitions()) {
    const v1::PartitionInfo& partition = item.partition();
    if (partition.replicas().empty() || partition.leader() == partition.replicas(0)) {
      continue;
    }
    if (requests.empty() || count == kMaxElectionPartitions ||
        requests.back().topics_size() == kMaxElectionTopics) {
      requests.emplace_back();
      count = 0;
    }
    auto& topics = *requests.back().mutable_topics();
    if (topics.empty() || topics.rbegin()->topic().name() != item.topic_name()) {
      topics.Add()->mutable_topic()->set_name(item.topic_name());
    }
    topics.rbegin()->add_partition_indexes(partition.partition_index());
    ++count;
  }
  return requests;
}

// Sends the requests and prints all results as one response.
ExitCode RunElections(const CommandContext& context, const PartitionArgs& args,
                      std::vector<v1::ElectLeadersRequest> requests, bool is_preview) {
  v1::ElectLeadersResponse all;
  ExitCode failure = ExitCode::kOk;
  for (size_t i = 0; i < requests.size() && failure == ExitCode::kOk; ++i) {
    *requests[i].mutable_options() = context.MakeWriteOptions();
    requests[i].mutable_options()->set_validate_only(is_preview);
    requests[i].set_election_type(args.unclean ? v1::ELECTION_TYPE_UNCLEAN
                                               : v1::ELECTION_TYPE_PREFERRED);
    const auto answer = context.client->ElectLeaders(std::move(requests[i]));
    if (!answer.ok()) {
      failure = context.Fail(answer.error());
      continue;
    }
    *all.mutable_header() = answer->header();
    for (const v1::ElectLeadersResponse::Result& result : answer->results()) {
      // With --all, a partition may have got its leader since it was listed.
      if (!args.all || result.status().reason() != "ELECTION_NOT_NEEDED") {
        *all.add_results() = result;
      }
    }
  }
  if (all.results().empty() && failure != ExitCode::kOk) {
    return failure;
  }
  if (all.results().empty() && !context.json()) {
    context.out << Format("no partition{} needs an election\n",
                          args.all ? "" : " of topic " + args.topic);
  }
  const ExitCode code = Finish(
      context, Result<v1::ElectLeadersResponse>(all),
      [&](const v1::ElectLeadersResponse::Result& result) {
        return fmt::format("topic {} partition {}: broker {} {} with epoch {}", result.topic_name(),
                           result.partition_index(), result.partition().leader(),
                           is_preview ? "would lead" : "leads", result.partition().leader_epoch());
      });
  return failure == ExitCode::kOk ? code : failure;
}

ExitCode Elect(const CommandContext& context, const PartitionArgs& args) {
  if (!args.all && args.topic.empty()) {
    return context.Refuse("name a TOPIC, or pass --all for all topics");
  }
  const bool is_unconfirmed = args.unclean && !args.yes && !context.dry_run;
  ExitCode code = ExitCode::kOk;
  if (args.all) {
    const auto requests = PlanElections(context, args.unclean);
    if (!requests.ok()) {
      return context.Fail(requests.error());
    }
    code = RunElections(context, args, *requests, context.dry_run || is_unconfirmed);
  } else if (!is_unconfirmed) {
    v1::ElectLeadersRequest request;
    v1::ElectLeadersRequest::Item& item = *request.add_topics();
    item.mutable_topic()->set_name(args.topic);
    item.mutable_partition_indexes()->Assign(args.indexes.begin(), args.indexes.end());
    code = RunElections(context, args, {request}, context.dry_run);
  }
  return is_unconfirmed ? context.Refuse(
                              "an unclean election loses the records that the new leader lacks. "
                              "Preview it with --dry-run, or confirm it with --yes")
                        : code;
}

using SharedPartitionArgs = std::shared_ptr<PartitionArgs>;

void AddLimit(CLI::App& command, const SharedPartitionArgs& args) {
  command.add_option("--limit", args->limit, "Show at most this many items")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();
}

}  // namespace

Result<v1::DescribePartitionsResponse> ListPartitions(const CommandContext& context,
                                                      v1::DescribePartitionsRequest request,
                                                      int limit) {
  return CollectPages<v1::DescribePartitionsResponse>(
      limit,
      [&](const v1::PageRequest& page) {
        *request.mutable_page() = page;
        return context.client->DescribePartitions(request);
      },
      [](v1::DescribePartitionsResponse& all, const v1::DescribePartitionsResponse& page) {
        all.mutable_partitions()->MergeFrom(page.partitions());
        return all.partitions_size();
      });
}

void AddPartitionCommands(CLI::App& app, CommandContext& context) {
  CLI::App* partition =
      app.add_subcommand("partition", "List and reassign partitions, and elect their leaders");
  partition->require_subcommand(1);
  const auto args = std::make_shared<PartitionArgs>();

  CLI::App* list = AddVerb(*partition, context, "list",
                           "List the partitions that match all filters", List, args);
  list->add_option("TOPIC,--topic", args->topic, "Show only this topic");
  list->add_option("--broker,--broker-id", args->broker,
                   "Show only partitions with a replica on this broker")
      ->check(AtLeast(0));
  list->add_flag("--under-replicated", args->under_replicated,
                 "Show only partitions with fewer in-sync replicas than replicas");
  list->add_flag("--offline", args->offline, "Show only partitions without a leader");
  list->add_flag("--at-min-isr", args->at_min_isr,
                 "Show only partitions with at most min-insync-replicas in-sync replicas");
  AddLimit(*list, args);

  CLI::App* elect = AddVerb(*partition, context, "elect",
                            "Elect preferred leaders, or run an unclean election", Elect, args);
  elect->add_option("TOPIC,--topic", args->topic, "Specify the topic name");
  elect
      ->add_option(
          "--partition", args->indexes,
          "Select partitions, for example 0,1,2 (default: all of the topic that need an election)")
      ->delimiter(',')
      ->check(AtLeast(0));
  elect->add_flag("--unclean", args->unclean,
                  "Elect any live replica for partitions without a leader. This can lose records");
  elect
      ->add_flag("--all", args->all, "Select every partition that needs an election, in all topics")
      ->excludes("--topic", "--partition");
  elect->add_flag("--yes", args->yes, "Confirm an unclean election");
  AddDryRunFlag(*elect, context);
}

}  // namespace kvorum::client::cli
