#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/cli/cli.h"
#include "client/cli/commands/node_names.h"
#include "client/cli/json.h"
#include "client/cli/kafka_ids.h"

namespace kvorum::client::cli {
namespace {

std::string EndpointsText(const v1::BrokerInfo& broker) {
  std::string text;
  for (const v1::Endpoint& endpoint : broker.endpoints()) {
    text += fmt::format("{}{}://{}:{}", text.empty() ? "" : ",", endpoint.name(), endpoint.host(),
                        endpoint.port());
  }
  return text;
}

std::string MarkLagging(std::string_view state, const v1::BrokerInfo& broker) {
  return fmt::format("{}{}", state, broker.lagging() ? ",lagging" : "");
}

// What protobuf JSON would say if there were such a message.
std::string LagJson(const v1::ListBrokersResponse& answer) {
  Json brokers = Json::array();
  for (const v1::BrokerInfo& broker : answer.brokers()) {
    brokers.push_back({{"broker_id", broker.broker_id()},
                       {"fenced", broker.fenced()},
                       {"applied_offset", std::to_string(broker.applied_offset())},
                       {"lag", std::to_string(LagOf(broker, answer.header()))},
                       {"last_heartbeat_age_ms", std::to_string(broker.last_heartbeat_age_ms())},
                       {"last_rejection", broker.last_rejection()},
                       {"lagging", broker.lagging()}});
  }
  return JsonLine({{"committed", std::to_string(answer.header().committed().offset())},
                   {"brokers", brokers},
                   {"page", {{"next_page_token", answer.page().next_page_token()}}}});
}

ExitCode Lag(const CommandContext& context, int limit) {
  const Result<v1::ListBrokersResponse> answer = ListBrokers(context, limit);
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    context.out << LagJson(*answer);
    context.SayIfCut(answer->page());
    return ExitCode::kOk;
  }
  Table table({">ID", "STATE", ">APPLIED", ">LAG", ">HEARTBEAT", "REJECTED"});
  for (const v1::BrokerInfo& broker : answer->brokers()) {
    table.Add({CountText(broker.broker_id()),
               MarkLagging(broker.fenced() ? "fenced" : "active", broker),
               CountText(broker.applied_offset()), CountText(LagOf(broker, answer->header())),
               AgeText(broker.last_heartbeat_age_ms()),
               broker.last_rejection().empty() ? "-" : broker.last_rejection()});
  }
  table.Print(context.out);
  context.out << Format("committed: {}\n", answer->header().committed().offset());
  context.SayIfCut(answer->page());
  return ExitCode::kOk;
}

ExitCode List(const CommandContext& context, int limit) {
  const Result<v1::ListBrokersResponse> answer = ListBrokers(context, limit);
  std::vector<std::string> columns = {">ID",  "STATE",      ">EPOCH",      ">APPLIED",
                                      ">LAG", ">HEARTBEAT", ">REPLICAS",   ">LEADERS",
                                      "RACK", "ENDPOINTS",  "INCARNATION", "REJECTED"};
  const bool has_names =
      answer.ok() && std::any_of(answer->brokers().begin(), answer->brokers().end(),
                                 [](const auto& broker) { return !broker.name().empty(); });
  if (has_names) {
    columns.emplace_back("NAME");
  }
  return PrintList(context, answer, Table(columns), [&](Table& table) {
    for (const v1::BrokerInfo& broker : answer->brokers()) {
      std::vector<std::string> row = {
          CountText(broker.broker_id()),
          MarkLagging(BrokerStateText(broker), broker),
          CountText(broker.broker_epoch()),
          CountText(broker.applied_offset()),
          CountText(LagOf(broker, answer->header())),
          AgeText(broker.last_heartbeat_age_ms()),
          CountText(broker.replica_count()),
          CountText(broker.leader_count()),
          broker.rack().empty() ? "-" : broker.rack(),
          EndpointsText(broker),
          broker.incarnation_id(),
          broker.last_rejection().empty() ? "-" : broker.last_rejection()};
      if (has_names) {
        row.push_back(broker.name().empty() ? "-" : broker.name());
      }
      table.Add(std::move(row));
    }
  });
}

ExitCode Get(const CommandContext& context, int32_t broker_id) {
  v1::GetBrokerRequest request;
  request.set_broker_id(broker_id);
  const Result<v1::GetBrokerResponse> answer = context.client->GetBroker(std::move(request));
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    return context.PrintJson(*answer);
  }
  const v1::BrokerInfo& broker = answer->broker();
  context.out << Format(
      "broker {} {} epoch={} incarnation={} rack={}\nendpoints    {}\nreplicas     {} ({} in sync, "
      "{} led)\napplied      {} of {}, last heartbeat {}\n",
      broker.broker_id(), MarkLagging(BrokerStateText(broker), broker), broker.broker_epoch(),
      broker.incarnation_id(), broker.rack().empty() ? "-" : broker.rack(), EndpointsText(broker),
      broker.replica_count(), broker.in_sync_count(), broker.leader_count(),
      CountText(broker.applied_offset()), answer->header().committed().offset(),
      AgeText(broker.last_heartbeat_age_ms()));
  if (!broker.name().empty()) {
    context.out << Format("name         {}{}\n", broker.name(),
                          broker.ephemeral() ? " (ephemeral)" : "");
  }
  for (const std::string& topic : broker.topics()) {
    context.out << Format("serves       {}\n", topic);
  }
  const bool is_kafka = !broker.log_dirs().empty() && IsKafkaCluster(context);
  for (const std::string& dir : broker.log_dirs()) {
    const auto is_in = [&dir](const auto& dirs) {
      return std::find(dirs.begin(), dirs.end(), dir) != dirs.end();
    };
    context.out << Format("log dir      {}{}{}\n", is_kafka ? ToKafkaId(dir) : dir,
                          is_in(broker.offline_log_dirs()) ? " offline" : "",
                          is_in(broker.cordoned_log_dirs()) ? " cordoned" : "");
  }
  if (is_kafka && !broker.fenced()) {
    context.out << Format("fencing      early fencing {}\n",
                          broker.early_fencing().empty()
                              ? "is off, or has not probed this broker yet"
                              : broker.early_fencing());
  }
  if (!broker.last_rejection().empty()) {
    context.out << Format("rejected     {}\n", broker.last_rejection());
  }
  return ExitCode::kOk;
}

struct DrainArgs {
  std::vector<std::string> names;  // or ids
  std::vector<int32_t> brokers;
  bool requires_empty = false;
  bool if_safe = false;
  bool accepts_outage = false;
};

ExitCode DrainOne(const CommandContext& context, const DrainArgs& args, int32_t broker_id) {
  const bool requires_empty = args.requires_empty;
  v1::DrainBrokerRequest request;
  request.set_if_safe(args.if_safe);
  request.set_accept_outage(args.accepts_outage);
  *request.mutable_options() = context.MakeWriteOptions();
  request.set_broker_id(broker_id);
  const Result<v1::DrainBrokerResponse> answer = context.client->DrainBroker(std::move(request));
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    context.PrintJson(*answer);
  } else {
    context.out << Format("drained broker {}: {} leaderships moved, {} remain\n", broker_id,
                          answer->moved_leader_count(), answer->remaining_leader_count());
  }
  const ExitCode code = context.ReportPropagation(answer->header());
  int32_t remaining = answer->remaining_leader_count();
  if (requires_empty) {
    const Result<v1::BrokerInfo> broker = AwaitNoClaims(context, broker_id);
    if (!broker.ok()) {
      return context.Fail(broker.error());
    }
    if (broker->claim_count() > 0) {
      return context.Refuse(
          fmt::format("broker {} still serves {} exclusive partitions; repeat the command with a "
                      "longer --timeout, or see their moves with 'kvorumctl topic get'",
                      broker_id, broker->claim_count()),
          ExitCode::kConflict);
    }
    remaining = std::min(remaining, broker->leader_count());
  }
  if (remaining == 0) {
    return code;
  }
  context.err << Format(
      "{}: broker {} still leads {} partitions that no other replica can lead. They go offline if "
      "it stops. "
      "See 'kvorumctl partition list --broker {}'\n",
      requires_empty ? "error" : "warning", broker_id, remaining, broker_id);
  return requires_empty && code == ExitCode::kOk ? ExitCode::kConflict : code;
}

// Checks the brokers together, so that a mistake or an unsafe batch drains none of them.
ExitCode CheckDrainBatch(const CommandContext& context, const DrainArgs& args) {
  for (const int32_t id : args.brokers) {
    v1::GetBrokerRequest request;
    request.set_broker_id(id);
    if (const auto answer = context.client->GetBroker(request); !answer.ok()) {
      return context.Fail(answer.error());
    }
  }
  if (!args.if_safe) {
    return ExitCode::kOk;
  }
  v1::CheckStopRequest request;
  request.mutable_broker_ids()->Add(args.brokers.begin(), args.brokers.end());
  request.set_accept_outage(args.accepts_outage);
  const auto answer = context.client->CheckStop(request);
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  return answer->verdict() == v1::CheckStopResponse::VERDICT_YES
             ? ExitCode::kOk
             : context.Refuse(fmt::format("stopping these brokers would leave {} partitions below "
                                          "their minimum ISR; see 'kvorumctl broker can-stop {}'",
                                          answer->partition_count(), IdsText(request.broker_ids())),
                              ExitCode::kConflict);
}

ExitCode Drain(const CommandContext& context, const DrainArgs& given) {
  DrainArgs args = given;
  for (const std::string& name : args.names) {
    if (const ExitCode code = ResolveBroker(context, name, args.brokers.emplace_back());
        code != ExitCode::kOk) {
      return code;
    }
  }
  ExitCode code = args.brokers.size() > 1 ? CheckDrainBatch(context, args) : ExitCode::kOk;
  for (size_t i = 0; i < args.brokers.size() && code == ExitCode::kOk; ++i) {
    code = DrainOne(context, args, args.brokers[i]);
  }
  return code;
}

void AddDrainCommand(CLI::App& broker, CommandContext& context) {
  const auto args = std::make_shared<DrainArgs>();
  CLI::App* drain =
      AddVerb(broker, context, "drain",
              "Move leaderships off brokers, and stop giving them new leaderships and replicas",
              Drain, args);
  drain->add_option("ID,--id,--broker-id", args->names, "Specify the brokers' ids or names")
      ->delimiter(',')
      ->required()
      ->check(ValidateBrokerArgument);
  drain->add_flag(
      "--require-empty", args->requires_empty,
      "Wait until the broker has released its exclusive partitions, and exit with code 4 "
      "if it still leads a partition. It stays drained");
  CLI::Option* if_safe = drain->add_flag(
      "--if-safe", args->if_safe, "Change nothing and exit with code 4 unless can-stop says yes");
  drain
      ->add_flag("--accept-outage", args->accepts_outage,
                 "Accept an outage of partitions with no more replicas than their minimum ISR")
      ->needs(if_safe);
}

ExitCode Undrain(const CommandContext& context, int32_t broker_id) {
  v1::UndrainBrokerRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  request.set_broker_id(broker_id);
  return FinishWrite(
      context, context.client->UndrainBroker(std::move(request)),
      Format("undrained broker {}; leader balancing will return its leaderships", broker_id));
}

// Describes what goes wrong without the broker. The result is empty if nothing does.
std::string LossWithout(const v1::BrokerInfo& broker) {
  const int32_t broker_id = broker.broker_id();
  std::string loss;
  if (!broker.fenced()) {
    loss = fmt::format("broker {} is active and will be disconnected until it registers again",
                       broker_id);
  }
  if (broker.replica_count() > 0) {
    loss += fmt::format(
        "{}broker {} still has replicas of {} partitions, which will be under-replicated or "
        "offline. List "
        "them with 'kvorumctl partition list --broker {}', and move them first with 'kvorumctl "
        "partition reassign'",
        loss.empty() ? "" : "; ", broker_id, broker.replica_count(), broker_id);
  }
  return loss;
}

bool ConfirmUnregistration(const CommandContext& context, int32_t broker_id, bool is_sure) {
  v1::GetBrokerRequest request;
  request.set_broker_id(broker_id);
  const Result<v1::GetBrokerResponse> answer = context.client->GetBroker(std::move(request));
  if (!answer.ok()) {
    return true;  // the removal itself will say why
  }
  const v1::BrokerInfo& broker = answer->broker();
  const std::string loss = LossWithout(broker);
  if (!broker.fenced() && broker.replica_count() > 0 && IsKafkaCluster(context)) {
    return context.Confirm(loss + ". A Kafka broker registers again only after a restart", is_sure,
                           /*script_needs_yes=*/true);
  }
  return loss.empty() || context.Confirm(loss, is_sure);
}

ExitCode Unregister(const CommandContext& context, int32_t broker_id, bool is_sure) {
  if (!ConfirmUnregistration(context, broker_id, is_sure || context.dry_run)) {
    return ExitCode::kFailed;
  }
  v1::UnregisterBrokerRequest request;
  request.set_broker_id(broker_id);
  *request.mutable_options() = context.MakeWriteOptions();
  return FinishWrite(
      context, context.client->UnregisterBroker(std::move(request)),
      Format("{} broker {}", context.dry_run ? "would unregister" : "unregistered", broker_id));
}

// Makes `command` take a broker's id or name, and call `action` with the id.
void AddBrokerArgument(CLI::App& command, CommandContext& context,
                       const std::function<ExitCode(int32_t)>& action) {
  const auto text = std::make_shared<std::string>();
  command.add_option("ID,--id,--broker-id", *text, "Specify the broker's id or name")
      ->required()
      ->check(ValidateBrokerArgument);
  command.callback([&context, text, action] {
    context.action = [&context, text, action] {
      int32_t id = -1;
      const ExitCode code = ResolveBroker(context, *text, id);
      return code == ExitCode::kOk ? action(id) : code;
    };
  });
}

}  // namespace

int64_t LagOf(const v1::BrokerInfo& broker, const v1::ResponseHeader& header) {
  return broker.applied_offset() < 0
             ? -1
             : std::max<int64_t>(0, header.committed().offset() - broker.applied_offset());
}

std::string_view BrokerStateText(const v1::BrokerInfo& broker) {
  if (broker.fenced()) {
    return broker.drained() ? "fenced,drained" : "fenced";
  }
  if (broker.in_controlled_shutdown()) {
    return "shutting-down";
  }
  return broker.drained() ? "drained" : "active";
}

Result<v1::ListBrokersResponse> ListBrokers(const CommandContext& context, int limit) {
  return CollectPages<v1::ListBrokersResponse>(
      limit,
      [&](const v1::PageRequest& page) {
        v1::ListBrokersRequest request;
        *request.mutable_page() = page;
        return context.client->ListBrokers(std::move(request));
      },
      [](v1::ListBrokersResponse& all, const v1::ListBrokersResponse& page) {
        all.mutable_brokers()->MergeFrom(page.brokers());
        return all.brokers_size();
      });
}

void AddBrokerCommands(CLI::App& app, CommandContext& context) {
  CLI::App* broker = app.add_subcommand("broker", "Inspect, drain and unregister brokers");
  broker->require_subcommand(1);

  CLI::App* list =
      broker->add_subcommand("list", "List registered brokers with their state and lag");
  const auto limit = std::make_shared<int>(kDefaultListLimit);
  list->add_option("--limit", *limit, "Show at most this many items")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();
  list->callback(
      [&context, limit] { context.action = [&context, limit] { return List(context, *limit); }; });

  CLI::App* lag = broker->add_subcommand(
      "lag", "Show each broker's metadata lag and the last record that it rejected");
  lag->add_option("--limit", *limit, "Show at most this many items")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();
  lag->callback(
      [&context, limit] { context.action = [&context, limit] { return Lag(context, *limit); }; });

  AddDrainCommand(*broker, context);

  struct Verb {
    const char* name;
    const char* help;
    ExitCode (*action)(const CommandContext&, int32_t);
  };
  for (const Verb& verb : {Verb{"get", "Show a broker", Get},
                           Verb{"undrain", "Let a broker lead and get replicas again", Undrain}}) {
    CLI::App* command = broker->add_subcommand(verb.name, verb.help);
    AddBrokerArgument(*command, context,
                      [&context, action = verb.action](int32_t id) { return action(context, id); });
  }

  CLI::App* unregister = broker->add_subcommand("unregister", "Remove a broker permanently");
  const auto is_sure = std::make_shared<bool>(false);
  AddBrokerArgument(*unregister, context,
                    [&context, is_sure](int32_t id) { return Unregister(context, id, *is_sure); });
  unregister->add_flag("--yes", *is_sure,
                       "Skip the confirmation, even if the broker is active or has replicas");
  AddDryRunFlag(*unregister, context);
}

}  // namespace kvorum::client::cli
