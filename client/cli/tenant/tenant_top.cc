#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/commands/quorum_report.h"
#include "client/cli/json.h"
#include "client/cli/node_call.h"
#include "client/cli/tenant/calls.h"
#include "client/cli/tenant/text.h"
#include "client/common/traffic/merge_traffic.h"
#include "kvorum/v1/diagnosis.grpc.pb.h"

namespace kvorum::client::cli {
namespace {

using TrafficRates = v1::TenantTraffic::Rates;
using TrafficList = google::protobuf::RepeatedPtrField<TrafficRates>;

struct TenantTopArgs {
  std::string name;
  int limit = 20;
};

// Returns the sums of all members that answer, with the costliest tenant first.
Result<std::vector<v1::TenantTraffic>> CollectTraffic(const CommandContext& context,
                                                      const TenantTopArgs& args) {
  v1::DescribeTrafficRequest request;
  request.set_tenant(args.name);
  request.set_max_details(args.name.empty() ? 3 : args.limit);
  std::vector<v1::DescribeTrafficResponse> answers;
  std::set<int32_t> counted;  // two endpoints can lead to one member
  CallError error = LocalError(grpc::StatusCode::UNAVAILABLE, "no controller answers");
  const QuorumReport report = AskControllers(context);
  for (const ControllerReply& member : report.controllers()) {
    if (!member.answer.has_value() || member.is_forwarded) {
      context.err << Format("warning: {} does not answer, so its clients are not counted\n",
                            member.is_forwarded ? "the leader" : member.endpoint);
      continue;
    }
    const auto answer =
        AskNode(context, member.endpoint, &v1::DiagnosisService::Stub::DescribeTraffic, request,
                context.timeout);
    if (!answer.ok()) {
      error = answer.error();
      context.err << Format("warning: a member is not counted: {}\n", error.message);
    } else if (counted.insert(answer->node_id()).second) {
      answers.push_back(*answer);
    }
  }
  if (counted.empty()) {
    return error;
  }
  const v1::DescribeTrafficResponse sums = MergeTraffic(answers, /*max_details=*/INT32_MAX);
  std::vector<v1::TenantTraffic> all(sums.tenants().begin(), sums.tenants().end());
  std::ranges::stable_sort(all, std::greater(), [](const auto& one) { return one.total().work(); });
  return all;
}

std::vector<std::string> RateCells(const std::string& name, const TrafficRates& rates,
                                   double all_work) {
  return {name.empty() ? "-" : name,
          fmt::format("{:.0f}%", all_work > 0 ? 100 * rates.work() / all_work : 0),
          fmt::format("{:.1f}", rates.calls()),
          TenantSizeText(std::llround(rates.received_bytes())),
          TenantSizeText(std::llround(rates.sent_bytes()))};
}

void PrintBusiestTenants(std::ostream& out, const std::vector<v1::TenantTraffic>& all,
                         double all_work) {
  Table table({"TENANT", ">WORK", ">CALLS/S", ">RECEIVED/S", ">SENT/S", ">WATCHES", ">CONNECTIONS",
               "TOP-USER", "TOP-PREFIX"});
  for (const v1::TenantTraffic& tenant : all) {
    std::vector<std::string> cells = RateCells(tenant.tenant(), tenant.total(), all_work);
    cells.push_back(CountText(tenant.watches()));
    cells.push_back(CountText(tenant.connections()));
    for (const TrafficList* list : {&tenant.users(), &tenant.prefixes()}) {
      cells.push_back(list->empty() || list->Get(0).name().empty() ? "-" : list->Get(0).name());
    }
    table.Add(std::move(cells));
  }
  table.Print(out);
}

void PrintTrafficDetails(std::ostream& out, const v1::TenantTraffic& tenant, int limit) {
  for (const auto& [heading, list] :
       {std::pair("USER", &tenant.users()), std::pair("ADDRESS", &tenant.addresses()),
        std::pair("PREFIX", &tenant.prefixes())}) {
    Table table({heading, ">WORK", ">CALLS/S", ">RECEIVED/S", ">SENT/S"});
    for (int i = 0; i < std::min(limit, list->size()); ++i) {
      table.Add(RateCells(list->Get(i).name(), list->Get(i), tenant.total().work()));
    }
    out << "\n";
    table.Print(out);
  }
}

ExitCode RunTenantTop(const CommandContext& context, const TenantTopArgs& args) {
  Result<std::vector<v1::TenantTraffic>> collected = CollectTraffic(context, args);
  if (!collected.ok()) {
    return context.Fail(collected.error());
  }
  std::vector<v1::TenantTraffic> all = std::move(collected).value();
  if (all.empty() && !args.name.empty()) {
    if (const Result<v1::TenantInfo> tenant = FindTenant(context, args.name); !tenant.ok()) {
      return context.Fail(tenant.error());
    }
  }
  double all_work = 0;
  for (const v1::TenantTraffic& tenant : all) {
    all_work += tenant.total().work();
  }
  all.resize(std::min(all.size(), static_cast<size_t>(args.limit)));
  if (context.json()) {
    Json tenants = Json::array();
    for (const v1::TenantTraffic& tenant : all) {
      tenants.push_back(JsonOf(tenant));
    }
    context.out << JsonLine({{"tenants", tenants}});
  } else if (all.empty()) {
    context.out << "There was no traffic in the last seconds.\n";
  } else {
    PrintBusiestTenants(context.out, all, all_work);
    if (!args.name.empty()) {
      PrintTrafficDetails(context.out, all.front(), args.limit);
    }
  }
  return ExitCode::kOk;
}

}  // namespace

void AddTenantTopCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<TenantTopArgs>();
  CLI::App& command =
      *AddVerb(*app.get_subcommand("tenant"), context, "top",
               "Show the busiest tenants of the last seconds, on all members", RunTenantTop, args);
  command.add_option("NAME", args->name, "Show this tenant's users, addresses and prefixes");
  command.add_option("--limit", args->limit, "Show at most this many rows in each list")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
}

}  // namespace kvorum::client::cli
