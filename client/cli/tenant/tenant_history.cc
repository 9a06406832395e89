#include <fmt/format.h>

#include <cstdint>
#include <memory>
#include <string>

#include "client/cli/cli.h"
#include "client/cli/tenant/past_time.h"

namespace kvorum::client::cli {
namespace {

using TenantChange = v1::ListTenantChangesResponse::Change;

struct TenantHistoryArgs {
  std::string name;
  std::string key;
  std::string prefix;
  int64_t since_ms = 0;
  int limit = 100;
};

// Returns the newest changes. Its `next_revision` is not 0 if there are more than the limit.
Result<v1::ListTenantChangesResponse> CollectTenantChanges(const CommandContext& context,
                                                           const TenantHistoryArgs& args) {
  v1::ListTenantChangesRequest request;
  request.set_name(args.name);
  request.set_prefix(args.key.empty() ? args.prefix : args.key);
  request.set_is_single_key(!args.key.empty());
  request.set_since_ms(args.since_ms);
  v1::ListTenantChangesResponse all;
  do {
    const Result<v1::ListTenantChangesResponse> page = context.client->ListTenantChanges(request);
    if (!page.ok()) {
      return page;
    }
    *all.mutable_header() = page->header();
    all.set_oldest_revision(page->oldest_revision());
    all.set_oldest_time_ms(page->oldest_time_ms());
    for (const TenantChange& change : page->changes()) {
      if (all.changes_size() == args.limit) {
        all.set_next_revision(change.revision());
        return all;
      }
      *all.add_changes() = change;
    }
    request.set_before_revision(page->next_revision());
    request.set_before_index(page->next_index());
  } while (request.before_revision() != 0);
  return all;
}

std::string TenantCallerText(const TenantChange& change) {
  if (!change.has_origin()) {
    return "-";
  }
  return change.origin().user().empty() ? fmt::format("expiry of lease {:x}", change.lease())
                                        : change.origin().user();
}

ExitCode RunTenantHistory(const CommandContext& context, const TenantHistoryArgs& args) {
  const Result<v1::ListTenantChangesResponse> all = CollectTenantChanges(context, args);
  if (!all.ok()) {
    return context.Fail(all.error());
  }
  if (all->next_revision() != 0) {
    context.err << "note: there are earlier changes. Raise --limit to see them\n";
  }
  if (context.json()) {
    return context.PrintJson(*all);
  }
  Table table({">REVISION", "TIME", "CALLER", "ADDRESS", "CHANGE", "KEY"});
  for (const TenantChange& change : all->changes()) {
    const v1::TenantOrigin& origin = change.origin();
    table.Add({CountText(change.revision()), change.has_origin() ? TimeText(origin.time_ms()) : "-",
               TenantCallerText(change), origin.address().empty() ? "-" : origin.address(),
               change.kind() == TenantChange::KIND_CREATED   ? "created"
               : change.kind() == TenantChange::KIND_DELETED ? "deleted"
                                                             : "changed",
               change.key()});
  }
  table.Print(context.out);
  context.out << fmt::format(
      "\nThe history reaches back to revision {}{}.\n", all->oldest_revision(),
      all->oldest_time_ms() == 0 ? "" : ", and its times to " + TimeText(all->oldest_time_ms()));
  return ExitCode::kOk;
}

}  // namespace

void AddTenantHistoryCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<TenantHistoryArgs>();
  CLI::App& command =
      *AddVerb(*app.get_subcommand("tenant"), context, "history",
               "Show who changed a tenant's keys and when, newest first", RunTenantHistory, args);
  command.add_option("NAME", args->name, "Specify the tenant's name")->required();
  command.add_option("--key", args->key, "Show only this key");
  command.add_option("--prefix", args->prefix, "Show only the keys with this prefix")
      ->excludes("--key");
  AddPastTimeOption(command, "--since", args->since_ms, "Show only changes since this age or time");
  command.add_option("--limit", args->limit, "Show at most this many changes")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();
}

}  // namespace kvorum::client::cli
