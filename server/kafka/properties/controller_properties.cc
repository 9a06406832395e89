#include "server/kafka/properties/controller_properties.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/config/settings.h"
#include "server/kafka/properties/combined_node.h"
#include "server/kafka/properties/findings.h"
#include "server/kafka/properties/mapped_settings.h"
#include "server/kafka/properties/property_table.h"
#include "server/kafka/properties/property_values.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum::kafka {
namespace {

using Property = v1::KafkaImportReport::Property;

constexpr std::string_view kListenerPrefix = "listener.name.";

// A line that has lost its continuation mark is read as a key, and may be part of a secret.
bool LooksLikePropertyName(std::string_view name) {
  return name.find('.') != std::string_view::npos &&
         name.find_first_not_of(
             "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") ==
             std::string_view::npos;
}

class PropertyReview {
 public:
  PropertyReview(const Properties& properties, ReviewPurpose purpose, v1::KafkaImportReport& report)
      : properties_(properties), is_start_(purpose == ReviewPurpose::kStart), report_(report) {}

  ControllerProperties Run() {
    result_.uses_authorization = !Get("authorizer.class.name").empty();
    result_.has_remote_storage = IsSameWord(Get("remote.log.storage.system.enable"), "true");
    result_.allows_unclean_election = IsSameWord(Get("unclean.leader.election.enable"), "true");
    for (const auto& [key, limit] :
         {std::pair("kvorum.max-acls", &result_.limits.max_acls),
          std::pair("kvorum.max-topics", &result_.limits.max_topics),
          std::pair("kvorum.max-partitions", &result_.limits.max_partitions)}) {
      *limit = std::max(*limit, static_cast<size_t>(ParseWhole(Get(key)).value.value_or(0)));
    }
    ReviewRoles();
    ReviewListener();
    if (absl::StatusOr<StaticConfigs> configs = StaticConfigsOf(properties_); configs.ok()) {
      result_.static_configs = *std::move(configs);
    } else {
      AddObstacle(report_, MessageOf(configs.status()) + ".", "Correct the value.");
    }
    size_t stray_lines = 0;
    for (const auto& [name, value] : properties_) {
      if (!LooksLikePropertyName(name) && FindPropertyRule(name) == nullptr) {
        ++stray_lines;
        continue;
      }
      Property& property = *report_.add_properties();
      property.set_name(IsPrintableUtf8(name) ? name : ShownText(name));
      const auto [outcome, detail] =
          refused_.contains(name) ? Verdict(Property::OUTCOME_UNSUPPORTED, "see the obstacle")
                                  : Classify(name, value);
      property.set_outcome(outcome);
      property.set_detail(detail);
    }
    if (stray_lines > 0) {
      unknown_.push_back(fmt::format("lines without a property name ({})", stray_lines));
    }
    Warn("these keys are unknown and are ignored", unknown_);
    Warn("Kvorum does not support these properties, so they have no effect", without_effect_);
    if (result_.allows_unclean_election) {
      result_.warnings.emplace_back(
          "unclean.leader.election.enable is read from this file only when a cluster is founded; "
          "afterwards, change the cluster-wide config with kafka-configs");
    }
    return result_;
  }

 private:
  using Verdict = std::pair<Property::Outcome, std::string>;

  std::string Get(std::string_view name) const { return PropertyOr(properties_, name); }
  std::string OwnPrefix() const {
    return fmt::format("{}{}.", kListenerPrefix, absl::AsciiStrToLower(result_.listener_name));
  }
  // Returns the name under which the controller listener gets this property.
  std::string ListenerKey(const std::string& name) const {
    return properties_.contains(OwnPrefix() + name) ? OwnPrefix() + name : name;
  }
  void Refuse(const std::string& name, std::string problem, std::string remedy) {
    refused_.insert(name);
    AddObstacle(report_, std::move(problem), std::move(remedy));
  }

  void Warn(std::string_view what, const std::vector<std::string>& names) {
    if (!names.empty()) {
      result_.warnings.push_back(fmt::format("{}: {}", what, fmt::join(names, ", ")));
    }
  }

  void ReviewRoles() {
    const std::vector<std::string> roles = SplitList(Get("process.roles"));
    const auto has_role = [&roles](std::string_view role) {
      return std::count(roles.begin(), roles.end(), role) > 0;
    };
    result_.is_combined = has_role("controller") && has_role("broker");
    if (!has_role("controller") || (result_.is_combined && is_start_)) {
      Refuse("process.roles",
             fmt::format("process.roles is {}, but Kvorum cannot be a broker.",
                         ShownText(Get("process.roles"))),
             result_.is_combined ? "Separate the roles under KRaft first, which needs no outage "
                                   "(see docs/kafka/migration.md), or stop the whole cluster and "
                                   "use `kvorumctl kafka import`."
                                 : "Use the file of a controller.");
    }
    if (result_.is_combined) {
      report_.add_notes(
          "This is a combined node. Stop every node before the import. Before a broker starts "
          "again, move its __cluster_metadata-0 out of its log directories. The controllers need "
          "ids that no broker has.");
      for (const std::string& line : CombinedNodeChanges(properties_)) {
        report_.add_notes(IsPrintableUtf8(line) ? line : ShownText(line));
      }
    }
    if (const std::string voters = Get("controller.quorum.voters"); !voters.empty()) {
      auto parsed = ParseKafkaVoters(voters, /*has_directory_ids=*/false);
      if (parsed.ok()) {
        result_.static_voters = *std::move(parsed);
      } else {
        Refuse("controller.quorum.voters", "controller.quorum.voters cannot be parsed.",
               "Write it as ID@HOST:PORT,... without variables.");
      }
    }
  }

  void ReviewListener() {
    const std::vector<std::string> names = SplitList(Get("controller.listener.names"));
    if (names.empty() || !IsPrintableUtf8(names.front())) {
      return Refuse("controller.listener.names", "controller.listener.names is not set.",
                    "Use the complete file of a controller.");
    }
    result_.listener_name = absl::AsciiStrToUpper(names.front());
    if (names.size() > 1 && !is_start_) {
      report_.add_notes(fmt::format(
          "Kvorum has one Kafka listener. Every broker's controller.listener.names must begin "
          "with {}.",
          result_.listener_name));
    }
    const std::string protocol =
        ListenerProtocol(properties_, result_.listener_name).value_or("PLAINTEXT");
    uses_sasl_ = protocol.starts_with("SASL_");
    result_.uses_tls = protocol == "SSL" || protocol == "SASL_SSL";
    if (!is_start_) {
      ReviewProtocol(protocol);
    }
  }

  // Checks that Kvorum's own settings can express the listener's security.
  void ReviewProtocol(const std::string& protocol) {
    if (!result_.uses_tls && (protocol != "PLAINTEXT" || result_.uses_authorization)) {
      Refuse("listener.security.protocol.map",
             fmt::format("The controller listener uses {}, but Kvorum offers SASL and "
                         "authorization only over TLS.",
                         ShownText(protocol)),
             "Use `kvorumd kafka start`, or roll the brokers onto an SSL or SASL_SSL listener.");
    }
    if (const std::string key = ListenerKey("ssl.client.auth");
        protocol == "SSL" && !IsSameWord(Get(key), "required")) {
      Refuse(key, "The SSL controller listener admits brokers without a certificate.",
             "Give every broker a certificate, and set ssl.client.auth=required.");
    }
    if (Get("max.connections.per.ip") == "0") {
      Refuse("max.connections.per.ip",
             "KRaft admits only listed addresses, but Kvorum's own settings have no such list.",
             "Use `kvorumd kafka start`, or a firewall. For the latter, remove "
             "max.connections.per.ip from the file given to --config.");
    }
    if (protocol == "SASL_SSL") {
      ReviewMechanisms();
    }
    // Kafka applies only the listener's own ssl.client.auth to a SASL listener.
    if (const std::string key = OwnPrefix() + "ssl.client.auth";
        protocol == "SASL_SSL" && IsSameWord(Get(key), "required")) {
      Refuse(key,
             "The controller listener requires both a certificate and a password, but with "
             "Kvorum's own settings a password suffices.",
             fmt::format("Use `kvorumd kafka start`. To accept the loss, remove {} from the file "
                         "given to --config.",
                         key));
    }
    if (result_.uses_tls && result_.uses_authorization) {
      report_.add_notes(
          "With --authorization=on, kvorumd starts only if --super-users names an administrator's "
          "certificate, and the controllers' own certificates must match --controller-principal.");
    }
    if (result_.uses_tls) {
      report_.add_notes(
          "Every broker's principal must be in --kafka-super-users or have an ACL for "
          "ClusterAction. To name certificates as KRaft does by default, set "
          "--kafka-principal-mapping-rules=DEFAULT.");
    }
  }

  void ReviewMechanisms() {
    const std::string key = ListenerKey("sasl.enabled.mechanisms");
    for (const std::string& mechanism :
         SplitList(properties_.contains(key) ? Get(key) : "GSSAPI")) {
      if (mechanism == "PLAIN") {
        report_.add_notes(
            "Kvorum checks SASL PLAIN against SCRAM credentials. Create one with kafka-configs for "
            "each user in the controllers' JAAS configuration, with the same password.");
      } else if (mechanism != "SCRAM-SHA-256" && mechanism != "SCRAM-SHA-512") {
        Refuse(key, fmt::format("Kvorum lacks the SASL mechanism {}.", ShownText(mechanism)),
               "Move the controller listener to SCRAM, PLAIN or client certificates.");
      }
    }
  }

  Verdict Classify(const std::string& full_name, const std::string& value) {
    std::string_view name = full_name;
    if (name.starts_with(OwnPrefix())) {
      name.remove_prefix(OwnPrefix().size());
      if (const size_t sasl = name.find(".sasl."); sasl != std::string_view::npos) {
        name.remove_prefix(sasl + 1);  // the mechanism
      }
    } else if (name.starts_with(kListenerPrefix)) {
      return {Property::OUTCOME_IRRELEVANT, "it configures another listener"};
    }
    if (name == kIgnorePluginsKey || name == kRevocationListsKey || name == kEnforceAdmissionKey ||
        (name.starts_with(kOwnSettingPrefix) &&
         FindSetting(name.substr(kOwnSettingPrefix.size())) != nullptr)) {
      return {Property::OUTCOME_CARRIED_OVER, "it is Kvorum's own setting"};
    }
    const PropertyRule* rule = FindPropertyRule(name);
    if (rule == nullptr) {
      unknown_.push_back(full_name);
      return {Property::OUTCOME_IRRELEVANT, "neither Kafka nor Kvorum knows this key"};
    }
    if (value.empty() && rule->use != PropertyUse::kUsed) {
      return {Property::OUTCOME_IRRELEVANT, "it is empty"};
    }
    if (rule->use == PropertyUse::kIrrelevant) {
      return {Property::OUTCOME_IRRELEVANT, std::string(rule->detail)};
    }
    if (rule->use == PropertyUse::kSecurityPlugin && IsOfOtherProtocol(name)) {
      return {Property::OUTCOME_IRRELEVANT, "the listener's protocol does not use it"};
    }
    if (rule->use == PropertyUse::kAdmission && !is_start_) {
      return {Property::OUTCOME_UNSUPPORTED, "only `kvorumd kafka start` enforces it"};
    }
    if (rule->use == PropertyUse::kRestricted) {  // the loader has checked the value for a start
      return {is_start_ ? Property::OUTCOME_IRRELEVANT : Property::OUTCOME_UNSUPPORTED,
              std::string(rule->detail)};
    }
    if (rule->use == PropertyUse::kUnsupported || IsIgnoredPlugin(*rule, full_name)) {
      without_effect_.push_back(full_name);
      return {Property::OUTCOME_UNSUPPORTED, fmt::format("it has no effect; {}", rule->detail)};
    }
    if ((rule->use == PropertyUse::kPlugin || rule->use == PropertyUse::kSecurityPlugin) &&
        value != rule->builtin_class) {
      RefusePlugin(*rule, full_name, value);
      return {Property::OUTCOME_UNSUPPORTED, "see the obstacle"};
    }
    return is_start_ ? Verdict(Property::OUTCOME_CARRIED_OVER, UseOf(*rule)) : Advise(*rule, value);
  }

  static Verdict Advise(const PropertyRule& rule, const std::string& value) {
    if (value.empty() || (rule.advice.empty() && rule.setting.empty())) {
      return {Property::OUTCOME_IRRELEVANT, "only `kvorumd kafka start` needs it"};
    }
    const std::string shown = IsPrintableUtf8(value) ? value : "VALUE";
    return {Property::OUTCOME_CARRIED_OVER, rule.setting.empty()
                                                ? fmt::format(fmt::runtime(rule.advice), shown)
                                                : fmt::format("set --{}={}", rule.setting, shown)};
  }

  bool IsOfOtherProtocol(std::string_view name) const {
    return (name.starts_with("sasl.") && !uses_sasl_) ||
           (name.starts_with("ssl.") && !result_.uses_tls);
  }

  bool IsIgnoredPlugin(const PropertyRule& rule, const std::string& name) const {
    return rule.use == PropertyUse::kPlugin &&
           std::ranges::count(SplitList(Get(kIgnorePluginsKey)), name) > 0;
  }

  void RefusePlugin(const PropertyRule& rule, const std::string& name, const std::string& value) {
    AddObstacle(report_,
                fmt::format("{} names the Java plug-in {}, which Kvorum cannot run.", name,
                            ShownText(value)),
                rule.use == PropertyUse::kPlugin
                    ? fmt::format("To accept its loss, add {}={}. After the move, {}.",
                                  kIgnorePluginsKey, name, rule.detail)
                    : "Run the controllers without it first.");
  }

  const Properties& properties_;
  const bool is_start_;
  v1::KafkaImportReport& report_;
  ControllerProperties result_;
  bool uses_sasl_ = false;
  std::set<std::string> refused_;
  std::vector<std::string> unknown_;
  std::vector<std::string> without_effect_;
};

}  // namespace

ControllerProperties ReviewProperties(const Properties& properties, ReviewPurpose purpose,
                                      v1::KafkaImportReport& report) {
  return PropertyReview(properties, purpose, report).Run();
}

}  // namespace kvorum::kafka
