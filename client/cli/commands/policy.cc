// Implements `policy`.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "client/cli/cli.h"
#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {
namespace {

using Policy = v1::TopicPolicyRecord;

struct PolicyArgs {
  Policy policy;
  std::vector<std::string> config_rules;
  bool if_exists = false;
};

// These tables define the flags of `policy set`, and print a policy as those flags.
struct PatternFlag {
  const char* name;
  const char* help;
  google::protobuf::RepeatedPtrField<std::string>* (Policy::*list)();
};
constexpr PatternFlag kPatternFlags[] = {
    {"--topics", "Select the topics that match these patterns with * and ? (default: all)",
     &Policy::mutable_topics},
    {"--except", "Exclude the topics that match these patterns", &Policy::mutable_except_topics},
    {"--allow-names", "Allow only names that match these patterns",
     &Policy::mutable_allowed_names}};

struct BoundFlag {
  const char* name;
  const char* help;
  int32_t (Policy::*get)() const;
  void (Policy::*set)(int32_t);
};
constexpr BoundFlag kBoundFlags[] = {
    {"--min-replicas", "Require at least this replication factor", &Policy::min_replicas,
     &Policy::set_min_replicas},
    {"--max-replicas", "Allow at most this replication factor", &Policy::max_replicas,
     &Policy::set_max_replicas},
    {"--min-partitions", "Require at least this many partitions in each topic",
     &Policy::min_partitions, &Policy::set_min_partitions},
    {"--max-partitions", "Allow at most this many partitions in each topic",
     &Policy::max_partitions, &Policy::set_max_partitions},
    {"--max-total-partitions", "Allow at most this many partitions in all selected topics together",
     &Policy::max_total_partitions, &Policy::set_max_total_partitions}};

// Converts a value with a unit, such as 30d or 1GiB, to the unit of `config`.
std::string InConfigUnit(const std::string& config, const std::string& text) {
  const Reading<int64_t> amount = config.ends_with(".ms")      ? ParseMillis(text, true)
                                  : config.ends_with(".bytes") ? ParseBytes(text)
                                                               : ParseWhole(text);
  return amount.value.has_value() ? std::to_string(*amount.value) : text;
}

std::optional<Policy::ConfigRule> ParseConfigRule(const std::string& text) {
  auto [name, value] = SplitPair(text);
  const char relation = name.ends_with('<') || name.ends_with('>') ? name.back() : '=';
  Policy::ConfigRule rule;
  rule.set_name(std::string(Trim(name.substr(0, name.size() - (relation == '=' ? 0 : 1)))));
  std::ranges::replace(value, '|', ',');
  const std::vector<std::string> values = SplitList(value);
  double bound = 0;
  if (text.find('=') == std::string::npos || values.empty() ||
      (relation != '=' &&
       (values.size() > 1 || !absl::SimpleAtod(InConfigUnit(rule.name(), values[0]), &bound)))) {
    return std::nullopt;
  }
  if (relation == '>') {
    rule.set_min(bound);
  } else if (relation == '<') {
    rule.set_max(bound);
  } else {
    for (const std::string& allowed : values) {
      rule.add_allowed_values(InConfigUnit(rule.name(), allowed));
    }
  }
  return rule;
}

std::vector<std::string> PolicyFlags(Policy policy) {
  std::vector<std::string> flags;
  for (const PatternFlag& flag : kPatternFlags) {
    if (const auto& patterns = *(policy.*flag.list)(); !patterns.empty()) {
      flags.push_back(fmt::format("{} '{}'", flag.name, fmt::join(patterns, ",")));
    }
  }
  for (const BoundFlag& flag : kBoundFlags) {
    if (const int32_t bound = (policy.*flag.get)(); bound > 0) {
      flags.push_back(fmt::format("{} {}", flag.name, bound));
    }
  }
  for (const Policy::ConfigRule& rule : policy.configs()) {
    if (rule.has_min()) {
      flags.push_back(fmt::format("--config '{}>={}'", rule.name(), rule.min()));
    }
    if (rule.has_max()) {
      flags.push_back(fmt::format("--config '{}<={}'", rule.name(), rule.max()));
    }
    if (!rule.allowed_values().empty()) {
      flags.push_back(
          fmt::format("--config '{}={}'", rule.name(), fmt::join(rule.allowed_values(), ",")));
    }
  }
  if (policy.protect()) {
    flags.emplace_back("--protect");
  }
  if (policy.warn()) {
    flags.emplace_back("--warn");
  }
  return flags;
}

// Describes the topics that `policy` selects, and the rules of its previous version that it lacks.
std::string PolicyEffectText(Policy policy, const v1::SetPolicyResponse& answer) {
  std::string text;
  if (answer.has_selected_topic_count()) {
    const int32_t count = answer.selected_topic_count();
    text = fmt::format(", which selects {} topic{}", count, count == 1 ? "" : "s");
  }
  if (policy.topics().empty()) {
    policy.add_topics("*");
  }
  std::vector<std::string> dropped = PolicyFlags(answer.replaced());
  for (const std::string& kept : PolicyFlags(policy)) {
    std::erase(dropped, kept);
  }
  return dropped.empty()
             ? text
             : text + Format(", and drops {}", fmt::format("{}", fmt::join(dropped, " ")));
}

ExitCode SetPolicy(const CommandContext& context, const PolicyArgs& args) {
  v1::SetPolicyRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  *request.mutable_policy() = args.policy;
  for (const std::string& text : args.config_rules) {
    const std::optional<Policy::ConfigRule> rule = ParseConfigRule(text);
    if (!rule.has_value()) {
      return context.Refuse(Format(
          "--config: {} is invalid; use 'KEY>=NUMBER', 'KEY<=NUMBER' or 'KEY=VALUE,...' in quotes",
          text));
    }
    *request.mutable_policy()->add_configs() = *rule;
  }
  const auto answer = context.client->SetPolicy(request);
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (answer->has_selected_topic_count() && answer->selected_topic_count() == 0 &&
      !args.policy.topics().empty()) {
    context.err << "warning: the policy selects no existing topic; its patterns use the wildcards "
                   "* and ?, and are not regular expressions\n";
  }
  return FinishWrite(
      context, answer,
      Format("{} policy {}", context.dry_run ? "would set" : "set", args.policy.name()) +
          PolicyEffectText(request.policy(), *answer));
}

ExitCode DeletePolicy(const CommandContext& context, const PolicyArgs& args) {
  v1::DeletePolicyRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  request.set_name(args.policy.name());
  const auto answer = context.client->DeletePolicy(std::move(request));
  if (args.if_exists && !answer.ok() && answer.error().reason == v1::RESOURCE_NOT_FOUND) {
    return context.LeaveUnchanged(answer.error().message);
  }
  return FinishWrite(
      context, answer,
      Format("{} policy {}", context.dry_run ? "would delete" : "deleted", args.policy.name()));
}

ExitCode ListPolicies(const CommandContext& context, const PolicyArgs& args) {
  const auto answer = CollectPages<v1::ListPoliciesResponse>(
      kMaxListLimit,
      [&](const v1::PageRequest& page) {
        v1::ListPoliciesRequest request;
        request.set_name(args.policy.name());
        *request.mutable_page() = page;
        return context.client->ListPolicies(std::move(request));
      },
      [](auto& all, const auto& page) {
        all.mutable_policies()->MergeFrom(page.policies());
        return all.policies_size();
      });
  return PrintList(context, answer, Table({"NAME", "RULES"}), [&](Table& table) {
    for (const Policy& policy : answer->policies()) {
      table.Add({policy.name(), fmt::format("{}", fmt::join(PolicyFlags(policy), " "))});
    }
  });
}

ExitCode CheckPolicies(const CommandContext& context, const PolicyArgs& /*args*/) {
  const auto answer = CollectPages<v1::CheckPoliciesResponse>(
      kMaxListLimit,
      [&](const v1::PageRequest& page) {
        v1::CheckPoliciesRequest request;
        *request.mutable_page() = page;
        return context.client->CheckPolicies(std::move(request));
      },
      [](auto& all, const auto& page) {
        all.mutable_topics()->MergeFrom(page.topics());
        return all.topics_size();
      });
  if (answer.ok() && answer->topics().empty() && !context.json()) {
    context.out << "no topic violates a policy\n";
    return ExitCode::kOk;
  }
  const ExitCode code =
      PrintList(context, answer, Table({"TOPIC", "POLICY", "VIOLATION"}), [&](Table& table) {
        auto topics = answer->topics();
        std::sort(topics.begin(), topics.end(),
                  [](const auto& a, const auto& b) { return a.name() < b.name(); });
        for (const auto& topic : topics) {
          for (const auto& violation : topic.violations()) {
            table.Add({topic.name(), violation.policy(), violation.message()});
          }
        }
      });
  return answer.ok() && !answer->topics().empty() ? ExitCode::kConflict : code;
}

void AddPolicyRuleFlags(CLI::App& set, const std::shared_ptr<PolicyArgs>& args) {
  for (const PatternFlag& flag : kPatternFlags) {
    const auto add = [args, flag](const std::vector<std::string>& lists) {
      for (const std::string& list : lists) {
        const std::vector<std::string> patterns = SplitList(list);
        if (patterns.empty()) {  // an unset shell variable must not select all topics
          throw CLI::ValidationError(flag.name, "give at least one pattern");
        }
        (args->policy.*flag.list)()->Add(patterns.begin(), patterns.end());
      }
    };
    set.add_option_function<std::vector<std::string>>(flag.name, add, flag.help)
        ->allow_extra_args(false);
  }
  for (const BoundFlag& flag : kBoundFlags) {
    set.add_option_function<int32_t>(
           flag.name, [args, flag](int32_t bound) { (args->policy.*flag.set)(bound); }, flag.help)
        ->check(AtLeast(1));
  }
  set.add_option("--config", args->config_rules,
                 "Bound a config, as in 'retention.ms<=30d' or 'compression.type=lz4,zstd'")
      ->allow_extra_args(false);
  set.add_flag_callback(
      "--protect", [args] { args->policy.set_protect(true); }, "Forbid deleting the topics");
  set.add_flag_callback(
      "--warn", [args] { args->policy.set_warn(true); },
      "Log and count violations instead of refusing them");
}

}  // namespace

void AddPolicyCommands(CLI::App& app, CommandContext& context) {
  CLI::App& noun =
      *app.add_subcommand("policy", "Set rules for topics, and protect them from deletion");
  noun.require_subcommand(1);
  const auto args = std::make_shared<PolicyArgs>();
  AddVerb(noun, context, "list", "List the policies", ListPolicies, args);
  CLI::App* get = AddVerb(noun, context, "get", "Show a policy", ListPolicies, args);
  CLI::App* set = AddVerb(noun, context, "set", "Create a policy, or replace all of its rules",
                          SetPolicy, args);
  CLI::App* remove = AddVerb(noun, context, "delete", "Delete a policy", DeletePolicy, args);
  AddVerb(noun, context, "check",
          "List the topics that violate a policy, and exit with code 4 if there are any",
          CheckPolicies, args);
  for (CLI::App* command : {get, set, remove}) {
    command->add_option("NAME", *args->policy.mutable_name(), "Specify the policy")->required();
  }
  AddPolicyRuleFlags(*set, args);
  remove->add_flag("--if-exists", args->if_exists, "Succeed if the policy does not exist");
  AddDryRunFlag(*set, context);
  AddDryRunFlag(*remove, context);
}

}  // namespace kvorum::client::cli
