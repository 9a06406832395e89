#include <google/protobuf/util/time_util.h>

#include <memory>
#include <string>
#include <utility>

#include "client/cli/holding.h"
#include "client/cli/json.h"

namespace kvorum::client::cli {
namespace {

struct SessionArgs {
  std::string id;
  int limit = kDefaultListLimit;
  HoldArgs hold;
};

ExitCode KeepSession(const CommandContext& context, const SessionArgs& args) {
  const auto opened = Session::Open(*context.client, SessionOptionsOf(args.hold, "session keep"));
  if (!opened.ok()) {
    return context.Fail(opened.error());
  }
  const Session& session = **opened;
  CaughtSignals signals;
  if (args.hold.command.empty()) {
    context.out << (context.json() ? JsonLine({{"session_id", session.id()}})
                                   : PlainText(session.id()) + "\n")
                << std::flush;
  }
  return Hold(context, args.hold, {session, "the session"}, signals);
}

ExitCode ShowSessions(const CommandContext& context, const SessionArgs& args) {
  using Response = v1::ListSessionsResponse;
  const Result<Response> answer = CollectPages<Response>(
      args.limit,
      [&](const v1::PageRequest& page) {
        v1::ListSessionsRequest request;
        *request.mutable_page() = page;
        return context.client->ListSessions(std::move(request));
      },
      [](Response& all, const Response& page) {
        all.mutable_sessions()->MergeFrom(page.sessions());
        return all.sessions_size();
      });
  const Table empty({"ID", ">TTL", ">ENTRIES", "WAITING", "PRINCIPAL", "DESCRIPTION"});
  return PrintList(context, answer, empty, [&](Table& table) {
    for (const v1::SessionInfo& session : answer->sessions()) {
      table.Add({session.session_id(),
                 AgeText(google::protobuf::util::TimeUtil::DurationToMilliseconds(session.ttl())),
                 CountText(session.entry_count()), session.is_waiting() ? "yes" : "no",
                 session.principal().empty() ? "-" : session.principal(), session.description()});
    }
  });
}

ExitCode CloseOneSession(const CommandContext& context, const SessionArgs& args) {
  v1::CloseSessionRequest request;
  request.set_session_id(args.id);
  *request.mutable_options() = context.MakeWriteOptions();
  const Result<v1::CloseSessionResponse> answer = context.client->CloseSession(std::move(request));
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (!answer->was_open()) {
    context.err << Format("error: no session {} is open; see `kvorumctl session list`\n", args.id);
    return ExitCode::kNotFound;
  }
  if (context.json()) {
    context.PrintJson(*answer);
  } else {
    context.out << Format("{} {}\n", context.dry_run ? "would close" : "closed", args.id);
  }
  return context.ReportPropagation(answer->header());
}

}  // namespace

void AddSessionCommands(CLI::App& app, CommandContext& context) {
  CLI::App* session = app.add_subcommand(
      "session", "Manage client sessions, which own ephemeral entries and locks");
  session->require_subcommand(1);
  const auto args = std::make_shared<SessionArgs>();

  CLI::App* keep =
      AddVerb(*session, context, "keep",
              "Keep a session open while COMMAND runs. COMMAND gets KVORUM_SESSION_ID. "
              "Without COMMAND, print the id and keep the session until Ctrl-C",
              KeepSession, args);
  AddTtlOption(*keep, args->hold);
  AddCommandWords(*keep, args->hold);

  AddVerb(*session, context, "list", "List open sessions", ShowSessions, args)
      ->add_option("--limit", args->limit, "Show at most this many items")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();

  CLI::App* close = AddVerb(
      *session, context, "close",
      "Close a session and delete its entries and locks. Its owner notices only at the next "
      "renewal",
      CloseOneSession, args);
  AddDryRunFlag(*close, context);
  close->add_option("ID", args->id, "Specify the session id, as shown by session list")->required();
}

}  // namespace kvorum::client::cli
