#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <climits>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "client/cli/cli.h"
#include "client/cli/input.h"

namespace kvorum::client::cli {
namespace {

struct FeatureArgs {
  std::vector<std::string> levels;  // NAME=LEVEL
  bool is_unsafe = false;
  bool is_sure = false;
};

bool ParseLevel(const std::string& text, std::string& name, int32_t& level) {
  std::string value;
  std::tie(name, value) = SplitPair(text);
  const std::optional<int32_t> number = ParseId(value);
  level = number.value_or(0);
  return !name.empty() && number.has_value();
}

// For CLI11, which reports what it returns.
std::string ValidateLevel(const std::string& text) {
  std::string name;
  int32_t level = 0;
  return ParseLevel(text, name, level) ? std::string() : fmt::format("{} is not NAME=LEVEL", text);
}

// Warns if the request makes a Kafka cluster follow a feature that is off.
void NoteEndOfElr(const CommandContext& context, const v1::DescribeFeaturesResponse& before,
                  const v1::UpdateFeaturesRequest& request) {
  std::map<std::string, int32_t> levels;
  const auto tracks_elr = [&] {
    return levels["kafka.metadata.version"] == 0 || levels["eligible.leader.replicas.version"] > 0;
  };
  for (const v1::FeatureInfo& feature : before.features()) {
    levels[feature.name()] = feature.finalized_level();
  }
  const bool did_track = tracks_elr();
  for (const v1::UpdateFeaturesRequest::Item& item : request.updates()) {
    levels[item.name()] = item.level();
  }
  if (did_track && !tracks_elr() && !context.json()) {
    context.err << "note: after this change, only the last in-sync replica of an offline partition "
                   "can lead it, as with KRaft. To keep eligible leader replicas, run `kvorumctl "
                   "feature upgrade eligible.leader.replicas.version=1`\n";
  }
}

ExitCode Update(const CommandContext& context, const FeatureArgs& args,
                v1::FeatureUpgradeType type) {
  v1::UpdateFeaturesRequest request;
  *request.mutable_options() = context.MakeWriteOptions();
  for (const std::string& text : args.levels) {
    std::string name;
    int32_t level = 0;
    ParseLevel(text, name, level);  // was validated
    v1::UpdateFeaturesRequest::Item& item = *request.add_updates();
    item.set_name(std::move(name));
    item.set_level(level);
    item.set_upgrade_type(type);
  }
  std::set<std::string> unchanged;
  if (const auto before = context.client->DescribeFeatures({}); before.ok()) {
    NoteEndOfElr(context, *before, request);
    for (const v1::FeatureInfo& feature : before->features()) {
      for (const v1::UpdateFeaturesRequest::Item& item : request.updates()) {
        if (item.name() == feature.name() && item.level() == feature.finalized_level()) {
          unchanged.insert(item.name());
        }
      }
    }
  }
  return Finish(context, context.client->UpdateFeatures(std::move(request)),
                [&](const v1::UpdateFeaturesResponse::Result& result) {
                  if (unchanged.contains(result.name())) {
                    return result.name() + " is already at that level";
                  }
                  return fmt::format("{} {}", context.dry_run ? "would change" : "changed",
                                     result.name());
                });
}

// Names the brokers that the controller takes to know every record. Kafka brokers receive
// translated records, and ephemeral nodes cannot declare a level.
void WarnOfUndeclaredBrokers(const CommandContext& context) {
  const Result<v1::ListBrokersResponse> answer = ListBrokers(context, INT_MAX);
  if (!answer.ok()) {
    context.err << "warning: cannot list the brokers to check their levels\n";
    return;
  }
  std::vector<int32_t> undeclared;
  for (const v1::BrokerInfo& broker : answer->brokers()) {
    if (!broker.ephemeral() &&
        std::ranges::none_of(broker.features(), [](const v1::SupportedFeature& feature) {
          return feature.name() == "metadata.version" || feature.name() == "kafka.metadata.version";
        })) {
      undeclared.push_back(broker.broker_id());
    }
  }
  if (!undeclared.empty()) {
    context.err << fmt::format(
        "warning: these brokers declare no metadata.version, so they are assumed to know the "
        "records of every level: {}\n",
        fmt::join(undeclared, ", "));
  }
}

ExitCode Upgrade(const CommandContext& context, const FeatureArgs& args) {
  if (std::ranges::any_of(args.levels, [](const std::string& text) {
        return text.starts_with("metadata.version=");
      })) {
    WarnOfUndeclaredBrokers(context);
  }
  return Update(context, args, v1::FEATURE_UPGRADE_TYPE_UPGRADE);
}

ExitCode Downgrade(const CommandContext& context, const FeatureArgs& args) {
  const std::string what = fmt::format(
      "this downgrades {} for the whole cluster, and requests that need the higher level will be "
      "rejected{}",
      fmt::join(args.levels, ", "),
      args.is_unsafe ? ". Metadata that needs the higher level may be lost" : "");
  if (!context.dry_run && !context.Confirm(what, args.is_sure)) {
    return ExitCode::kFailed;
  }
  return Update(context, args,
                args.is_unsafe ? v1::FEATURE_UPGRADE_TYPE_UNSAFE_DOWNGRADE
                               : v1::FEATURE_UPGRADE_TYPE_SAFE_DOWNGRADE);
}

ExitCode List(const CommandContext& context, const FeatureArgs&) {
  const Result<v1::DescribeFeaturesResponse> answer =
      context.client->DescribeFeatures(v1::DescribeFeaturesRequest());
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    return context.PrintJson(*answer);
  }
  Table table({"NAME", ">FINALIZED", ">MIN", ">MAX"});
  for (const v1::FeatureInfo& feature : answer->features()) {
    table.Add({feature.name(), CountText(feature.finalized_level()),
               CountText(feature.min_supported_level()), CountText(feature.max_supported_level())});
  }
  table.Print(context.out);
  return ExitCode::kOk;
}

}  // namespace

void AddFeatureCommands(CLI::App& app, CommandContext& context) {
  CLI::App* feature = app.add_subcommand("feature", "Show and change cluster-wide feature levels");
  feature->require_subcommand(1);
  const auto args = std::make_shared<FeatureArgs>();
  AddVerb(*feature, context, "list",
          "List the finalized levels and the levels that all brokers support", List, args);
  CLI::App* upgrade = AddVerb(*feature, context, "upgrade", "Raise feature levels", Upgrade, args);
  CLI::App* downgrade =
      AddVerb(*feature, context, "downgrade", "Lower feature levels", Downgrade, args);
  downgrade->add_flag("--unsafe", args->is_unsafe, "Allow a downgrade that can lose metadata");
  downgrade->add_flag("--yes", args->is_sure, "Skip the confirmation");
  for (CLI::App* command : {upgrade, downgrade}) {
    command->add_option("LEVELS", args->levels, "Set these levels atomically: NAME=LEVEL")
        ->required()
        ->check(CLI::Validator(ValidateLevel, ""));
    AddDryRunFlag(*command, context);
  }
}

}  // namespace kvorum::client::cli
