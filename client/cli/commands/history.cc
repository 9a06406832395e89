#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "client/cli/cli.h"
#include "client/cli/input.h"
#include "client/common/text/value_parser.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

constexpr int kDefaultCommits = 100;
constexpr int kMaxShownChanges = 5;  // per commit in table output

struct KindName {
  std::string name;
  v1::ThingKind kind;
};

// Returns the command-line name of each kind, such as "producer-ids" for THING_KIND_PRODUCER_IDS.
std::vector<KindName> KindNames() {
  std::vector<KindName> names;
  for (int i = 1; i < v1::ThingKind_descriptor()->value_count(); ++i) {
    const auto& value = *v1::ThingKind_descriptor()->value(i);
    names.push_back({absl::AsciiStrToLower(
                         absl::StrReplaceAll(value.name(), {{"THING_KIND_", ""}, {"_", "-"}})),
                     static_cast<v1::ThingKind>(value.number())});
  }
  return names;
}

struct HistoryArgs {
  std::string since;  // a duration with a unit; empty for no limit
  std::string principal;
  std::string kinds;  // comma-separated; empty for all kinds
  std::string thing;  // the entity type, such as "topic"; empty for all
  std::string name;
  std::string name_space;
  bool is_local = false;
  int limit = kDefaultCommits;
};

// Parses a list of kinds. Returns nullopt if any is unknown.
std::optional<std::vector<v1::ThingKind>> ParseKinds(const std::string& text) {
  const std::vector<KindName> names = KindNames();
  std::vector<v1::ThingKind> kinds;
  for (const std::string& item : SplitList(text)) {
    const auto found = std::find_if(names.begin(), names.end(),
                                    [&](const KindName& k) { return IsSameWord(k.name, item); });
    if (found == names.end()) {
      return std::nullopt;
    }
    kinds.push_back(found->kind);
  }
  return kinds;
}

// A CLI11 validator. Returns an error message, or an empty string if `text` is valid.
std::string ValidateKinds(const std::string& text) {
  if (ParseKinds(text).has_value()) {
    return "";
  }
  std::vector<std::string> names;
  for (const KindName& known : KindNames()) {
    names.push_back(known.name);
  }
  return fmt::format("{} is not one of {}", text, fmt::join(names, ", "));
}

std::string ValidateAge(const std::string& text) {
  const Reading<int64_t> age = ParseMillis(text, /*may_lack_unit=*/false);
  return age.value.value_or(0) > 0
             ? ""
             : fmt::format("{} is not a time with its unit, such as 30min, 1h or 7d{}{}", text,
                           age.why.empty() ? "" : "; ", age.why);
}

// Sets `thing` to the entity that the arguments name. Returns false if NAME is invalid for its
// type.
bool SetThing(const HistoryArgs& args, v1::Thing& thing) {
  if (args.thing == "topic") {
    thing.set_topic(args.name);
  } else if (args.thing == "broker") {
    thing.set_broker_id(ParseId(args.name).value_or(-1));
  } else if (args.thing == "entry") {
    thing.mutable_entry()->set_key(args.name);
    thing.mutable_entry()->set_namespace_(args.name_space);
  } else if (args.thing == "user") {
    thing.set_user(args.name);
  } else if (args.thing == "group") {
    thing.set_group(args.name);
  } else if (args.thing == "client-metrics") {
    thing.set_client_metrics(args.name);
  } else if (args.thing == "feature") {
    thing.set_feature(args.name);
  } else {
    thing.set_acl_id(args.name);
  }
  return !thing.has_broker_id() || thing.broker_id() >= 0;
}

std::string_view EffectText(v1::ThingChange::Effect effect) {
  switch (effect) {
    case v1::ThingChange::EFFECT_MADE:
      return "made";
    case v1::ThingChange::EFFECT_REMOVED:
      return "removed";
    case v1::ThingChange::EFFECT_SET:
      return "set";
    default:
      return "changed";
  }
}

// Describes the changed entity. For `count` consecutive partitions, `change` is the first one.
std::string ThingText(const v1::ThingChange& change, int count) {
  const std::string name = ValueText(change.name());
  switch (change.kind()) {
    case v1::THING_KIND_PARTITION:
      return count == 1 ? fmt::format("partition {} of {}", change.partition_index(), name)
                        : fmt::format("{} partitions of {}", count, name);
    case v1::THING_KIND_BROKER:
      return fmt::format("broker {}{}{}", change.name(), change.state().empty() ? "" : ": ",
                         change.state());
    case v1::THING_KIND_ENTRY:
      return fmt::format("entry {}{}{}", name, change.namespace_().empty() ? "" : " of namespace ",
                         change.namespace_().empty() ? "" : ValueText(change.namespace_()));
    case v1::THING_KIND_ENTRY_LIMITS:
      if (change.name() != "namespace") {
        return "limits of " +
               std::string(change.name() == "store" ? "the store" : "each namespace");
      }
      return "limits of namespace " +
             (change.namespace_().empty() ? "(default)" : ValueText(change.namespace_()));
    case v1::THING_KIND_CONFIG:
      return fmt::format("config {} of {} {}", ValueText(change.setting()),
                         EnumText(v1::ConfigResourceType_Name(change.resource_type())),
                         change.name().empty() ? "(default)" : name);
    case v1::THING_KIND_QUOTA:
      return fmt::format("quota {} of {}", ValueText(change.setting()),
                         QuotaEntityText(change.quota_entity()));
    case v1::THING_KIND_ACL:
      return fmt::format("acl {}{}{}", change.name(), change.has_acl() ? " " : "",
                         change.has_acl() ? AclText(change.acl()) : "");
    case v1::THING_KIND_BLOCK:
      return "block of " + name;
    case v1::THING_KIND_CREDENTIAL:
      return fmt::format("credential {} of {}",
                         EnumText(v1::ScramMechanism_Name(change.mechanism())), name);
    case v1::THING_KIND_TENANT:
      return fmt::format("tenant {}{}{}", name, change.setting().empty() ? "" : ": ",
                         change.setting());
    case v1::THING_KIND_VOTERS:
      return "voters " + change.name();
    case v1::THING_KIND_LEADER:
      return "leader " + change.name();
    default:
      break;
  }
  const std::vector<KindName> names = KindNames();
  const auto known = std::find_if(names.begin(), names.end(),
                                  [&](const KindName& k) { return k.kind == change.kind(); });
  return fmt::format("{} {}", known == names.end() ? "something" : known->name, name);
}

std::string ChangesText(const v1::CommitSummary& commit) {
  const auto is_next = [](const v1::ThingChange& a, const v1::ThingChange& b) {
    return a.kind() == v1::THING_KIND_PARTITION && b.kind() == a.kind() &&
           b.effect() == a.effect() && b.name() == a.name();
  };
  std::string text;
  int told = 0;
  for (int shown = 0; shown < kMaxShownChanges && told < commit.changes_size(); ++shown) {
    const v1::ThingChange& first = commit.changes(told);
    int count = 1;
    while (told + count < commit.changes_size() && is_next(first, commit.changes(told + count))) {
      ++count;
    }
    text += fmt::format("{}{} {}", text.empty() ? "" : ", ", EffectText(first.effect()),
                        ThingText(first, count));
    told += count;
  }
  return commit.change_count() > told
             ? fmt::format("{} and {} more changes", text, commit.change_count() - told)
             : text;
}

v1::ListCommitsRequest MakeRequest(const HistoryArgs& args) {
  v1::ListCommitsRequest request;
  if (!args.since.empty()) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const int64_t now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
    const Reading<int64_t> age = ParseMillis(args.since, /*may_lack_unit=*/false);
    request.set_since_ms(std::max<int64_t>(now_ms - age.value.value_or(0), 0));
  }
  const auto kinds = ParseKinds(args.kinds);
  if (kinds.has_value()) {
    request.mutable_kinds()->Assign(kinds->begin(), kinds->end());
  }
  request.set_principal(args.principal);
  if (args.is_local) {
    request.mutable_options()->set_consistency(v1::CONSISTENCY_LOCAL);
  }
  return request;
}

ExitCode History(const CommandContext& context, const HistoryArgs& args) {
  using Response = v1::ListCommitsResponse;
  v1::ListCommitsRequest request = MakeRequest(args);
  if (!args.thing.empty() && !SetThing(args, *request.mutable_thing())) {
    context.err << Format("error: {} is not a broker id\n", args.name);
    return ExitCode::kUsage;
  }
  const Result<Response> answer = CollectPages<Response>(
      args.limit,
      [&](const v1::PageRequest& page) {
        *request.mutable_page() = page;
        return context.client->ListCommits(request);
      },
      [](Response& all, const Response& page) {
        all.mutable_commits()->MergeFrom(page.commits());
        all.set_searched_from(page.searched_from());
        all.set_log_start_offset(page.log_start_offset());
        all.set_log_start_ms(page.log_start_ms());
        return all.commits_size();
      });
  const Table table({">OFFSET", "TIME", "PRINCIPAL", "ADDRESS", "REASON", "CHANGES"});
  const ExitCode code = PrintList(context, answer, table, [&](Table& rows) {
    const auto text = [](const std::string& said) { return said.empty() ? "-" : said; };
    for (const v1::CommitSummary& commit : answer->commits()) {
      rows.Add({CountText(commit.offset()), TimeText(commit.append_time_ms()),
                text(commit.principal()), text(commit.address()),
                commit.reason().empty() ? "-" : ValueText(commit.reason()), ChangesText(commit)});
    }
  });
  if (answer.ok() && !context.json()) {
    context.err << Format("note: the log of controller {} reaches back to {}, offset {}\n",
                          answer->header().node_id(), TimeText(answer->log_start_ms()),
                          answer->log_start_offset());
  }
  return code;
}

}  // namespace

void AddHistoryCommand(CLI::App& app, CommandContext& context) {
  CLI::App* history = app.add_subcommand(
      "history",
      "Show who changed what and when, newest first. Name an entity to see only its changes");
  const auto args = std::make_shared<HistoryArgs>();
  CLI::Option* thing = history->add_option("TYPE", args->thing, "Select the entity type")
                           ->transform(CLI::IsMember({"topic", "broker", "entry", "user", "group",
                                                      "client-metrics", "feature", "acl"},
                                                     CLI::ignore_case));
  CLI::Option* name =
      history->add_option("NAME", args->name, "Specify the entity's name, key or id");
  history->add_option("--namespace", args->name_space,
                      "Look for the entry in this namespace instead of the default one");
  history
      ->add_option("--since", args->since,
                   "Show only changes within this time, for example 30min, 1h or 7d")
      ->check(CLI::Validator(ValidateAge, ""));
  history->add_option("--principal", args->principal,
                      "Show only changes by this principal, for example User:alice");
  history
      ->add_option("--kind", args->kinds,
                   "Show only changes of these kinds, for example topic,config")
      ->check(CLI::Validator(ValidateKinds, ""));
  history->add_option("--limit", args->limit, "Show at most this many commits")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();
  history->add_flag("--local", args->is_local,
                    "Read the answering controller's own log, even without a leader");
  history->parse_complete_callback([thing, name, args] {
    if (thing->count() != name->count()) {
      throw CLI::ValidationError("NAME", "specify which " + args->thing);
    }
    if (!args->name_space.empty() && args->thing != "entry") {
      throw CLI::ValidationError("--namespace", "only entries have a namespace");
    }
  });
  history->callback(
      [&context, args] { context.action = [&context, args] { return History(context, *args); }; });
}

}  // namespace kvorum::client::cli
