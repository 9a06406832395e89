#include "server/kafka/migration/controller_properties.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "client/common/text/value_parser.h"
#include "server/kafka/migration/findings.h"
#include "server/metadata/request_checks.h"

namespace kvorum::kafka {
namespace {

using Property = v1::KafkaImportReport::Property;

constexpr std::string_view kListenerPrefix = "listener.name.";

// A name that ends in '.' is a prefix. In `detail`, {} stands for the value.
struct PropertyRule {
  std::string_view name;
  std::string_view detail;
};

constexpr std::string_view kConvertStores = "convert to PEM for --kafka-tls-directory";

constexpr auto kCarriedProperties = std::to_array<PropertyRule>({
    {"advertised.listeners", "set --kafka-advertised"},
    {"allow.everyone.if.no.acl.found", "set --kafka-allow-everyone-if-no-acl={}"},
    {"authorizer.class.name", "set --authorization=on"},
    {"auto.leader.rebalance.enable", "if it is false, set --leader-balance-interval-ms=0"},
    {"broker.session.timeout.ms", "set --broker-session-timeout-ms={}"},
    {"controller.listener.names", "the import stores the first name"},
    {"default.replication.factor", "set --kafka-default-replication-factor={}"},
    {"delete.topic.enable", "set --topic-deletion={}"},
    {"leader.imbalance.check.interval.seconds", "set --leader-balance-interval-ms={}000"},
    {"listener.security.protocol.map", "set --tls-directory if the controller listener has TLS"},
    {"listeners", "set --kafka-listener"},
    {"max.connections", "set --kafka-max-connections={}"},
    {"min.insync.replicas", "as the cluster-wide config; see --min-insync-replicas"},
    {"node.id", "set --node-id"},
    {"num.partitions", "set --kafka-default-partitions={}"},
    {"remote.log.storage.system.enable", "set --kafka-remote-storage={}"},
    {"sasl.enabled.mechanisms", "list them in --kafka-authentication"},
    {"ssl.client.auth", "set --kafka-authentication=mtls if the listener has no SASL"},
    {"ssl.key.password", kConvertStores},
    {"ssl.keystore.", kConvertStores},
    {"ssl.principal.mapping.rules", "set --kafka-principal-mapping-rules='{}'"},
    {"ssl.truststore.", kConvertStores},
    {"super.users", "set --kafka-super-users='{}'"},
    {"unclean.leader.election.enable", "as the cluster-wide config"},
});

constexpr std::string_view kOfQuorum = "it configures KRaft's own quorum or storage";
constexpr std::string_view kOfProcess = "it configures Kafka's process";
constexpr std::string_view kOfBrokers = "only brokers use it";

constexpr auto kIrrelevantProperties = std::to_array<PropertyRule>({
    {"controller.quorum.", kOfQuorum},
    {"log.dir", kOfQuorum},
    {"log.dirs", kOfQuorum},
    {"metadata.", kOfQuorum},
    {"process.roles", kOfQuorum},
    {"sasl.mechanism.", kOfQuorum},
    {"sasl.jaas.config", kOfQuorum},
    {"ssl.endpoint.identification.algorithm", kOfQuorum},
    {"background.threads", kOfProcess},
    {"config.providers", kOfProcess},
    {"config.providers.", kOfProcess},
    {"early.start.listeners", kOfProcess},
    {"num.io.threads", kOfProcess},
    {"num.network.threads", kOfProcess},
    {"queued.", kOfProcess},
    {"socket.", kOfProcess},
    {"auto.create.topics.enable", kOfBrokers},
    {"broker.rack", kOfBrokers},
    {"group.initial.rebalance.delay.ms", kOfBrokers},
    {"inter.broker.", kOfBrokers},
    {"log.", kOfBrokers},
    {"message.max.bytes", kOfBrokers},
    {"num.recovery.threads.per.data.dir", kOfBrokers},
    {"num.replica.", kOfBrokers},
    {"offsets.", kOfBrokers},
    {"replica.", kOfBrokers},
    {"security.inter.broker.protocol", kOfBrokers},
    {"share.coordinator.", kOfBrokers},
    {"transaction.", kOfBrokers},
});

// Properties that name Java classes, with the one class whose behavior Kvorum has.
constexpr auto kPluginProperties = std::to_array<PropertyRule>({
    {"alter.config.policy.class.name", ""},
    {"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
    {"client.quota.callback.class", ""},
    {"create.topic.policy.class.name", ""},
    {"principal.builder.class",
     "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"},
    {"sasl.server.callback.handler.class", ""},
    {"ssl.engine.factory.class", ""},
});

template <size_t kSize>
const PropertyRule* FindRule(const std::array<PropertyRule, kSize>& rules, std::string_view name) {
  const auto found = std::find_if(rules.begin(), rules.end(), [name](const PropertyRule& rule) {
    return rule.name.ends_with('.') ? name.starts_with(rule.name) : name == rule.name;
  });
  return found == rules.end() ? nullptr : &*found;
}

class PropertyReview {
 public:
  PropertyReview(const Properties& properties, v1::KafkaImportReport& report)
      : properties_(properties), report_(report) {}

  ControllerProperties Run() {
    result_.uses_authorization = !Get("authorizer.class.name").empty();
    result_.has_remote_storage = IsSameWord(Get("remote.log.storage.system.enable"), "true");
    result_.allows_unclean_election = IsSameWord(Get("unclean.leader.election.enable"), "true");
    ReviewRoles();
    ReviewListener();
    for (const auto& [name, value] : properties_) {
      Property& property = *report_.add_properties();
      property.set_name(IsPrintableUtf8(name) ? name : ShownText(name));
      const auto [outcome, detail] =
          refused_.contains(name) ? Verdict(Property::OUTCOME_UNSUPPORTED, "see the obstacle")
                                  : Classify(name, value);
      property.set_outcome(outcome);
      property.set_detail(detail);
    }
    return result_;
  }

 private:
  using Verdict = std::pair<Property::Outcome, std::string>;

  std::string Get(std::string_view name) const {
    const auto found = properties_.find(name);
    return found == properties_.end() ? "" : found->second;
  }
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

  void ReviewRoles() {
    if (Get("process.roles") != "controller") {
      Refuse("process.roles",
             fmt::format("process.roles is {}, but only dedicated controllers can be replaced.",
                         ShownText(Get("process.roles"))),
             "Give --config the file of a controller. Split combined nodes into brokers and "
             "controllers first.");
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
                    "Give --config the complete file of a controller.");
    }
    result_.listener_name = absl::AsciiStrToUpper(names.front());
    if (names.size() > 1) {
      report_.add_notes(fmt::format(
          "Kvorum has one Kafka listener. Every broker's controller.listener.names must begin "
          "with {}.",
          result_.listener_name));
    }
    const std::string& name = result_.listener_name;
    const bool is_protocol = name == "SSL" || name == "SASL_SSL" || name == "SASL_PLAINTEXT";
    std::string protocol = is_protocol ? name : "PLAINTEXT";
    for (const std::string& item : SplitList(Get("listener.security.protocol.map"))) {
      if (const size_t colon = item.find(':'); IsSameWord(Trim(item.substr(0, colon)), name)) {
        protocol = absl::AsciiStrToUpper(std::string(Trim(item.substr(colon + 1))));
      }
    }
    ReviewProtocol(protocol);
  }

  void ReviewProtocol(const std::string& protocol) {
    result_.uses_tls = protocol == "SSL" || protocol == "SASL_SSL";
    if (!result_.uses_tls && (protocol != "PLAINTEXT" || result_.uses_authorization)) {
      Refuse("listener.security.protocol.map",
             fmt::format("The controller listener uses {}, but Kvorum offers SASL and "
                         "authorization only over TLS.",
                         ShownText(protocol)),
             "Add an SSL or SASL_SSL controller listener, and roll the brokers onto it.");
    }
    if (const std::string key = ListenerKey("ssl.client.auth");
        protocol == "SSL" && !IsSameWord(Get(key), "required")) {
      Refuse(key, "The SSL controller listener admits brokers without a certificate.",
             "Give every broker a certificate, and set ssl.client.auth=required.");
    }
    if (protocol == "SASL_SSL") {
      ReviewMechanisms();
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
    const PropertyRule* plugin = FindRule(kPluginProperties, name);
    if (plugin != nullptr && !value.empty() && value != plugin->detail) {
      AddObstacle(report_,
                  fmt::format("{} names the Java plug-in {}, which Kvorum cannot run.",
                              ShownText(full_name), ShownText(value)),
                  name.ends_with(".policy.class.name")
                      ? "Set its rules with `kvorumctl policy set` after the move. To accept the "
                        "loss of the plug-in, remove it from the file given to --config."
                      : "Run the controllers without it first, or remove it from the file given to "
                        "--config if you can do without it.");
      return {Property::OUTCOME_UNSUPPORTED, "see the obstacle"};
    }
    if (const PropertyRule* rule = FindRule(kCarriedProperties, name);
        rule != nullptr && !value.empty()) {
      return {Property::OUTCOME_CARRIED_OVER,
              fmt::format(fmt::runtime(rule->detail), IsPrintableUtf8(value) ? value : "VALUE")};
    }
    if (plugin != nullptr || value.empty()) {
      return {Property::OUTCOME_IRRELEVANT, "it is empty or has its default value"};
    }
    if (const PropertyRule* rule = FindRule(kIrrelevantProperties, name)) {
      return {Property::OUTCOME_IRRELEVANT, std::string(rule->detail)};
    }
    return {Property::OUTCOME_UNSUPPORTED, "Kvorum has no such setting, so it has no effect"};
  }

  const Properties& properties_;
  v1::KafkaImportReport& report_;
  ControllerProperties result_;
  std::set<std::string> refused_;
};

}  // namespace

ControllerProperties ReviewProperties(const Properties& properties, v1::KafkaImportReport& report) {
  return PropertyReview(properties, report).Run();
}

}  // namespace kvorum::kafka
