#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "client/cli/cli.h"
#include "client/cli/input.h"
#include "client/common/text/address_text.h"
#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {
namespace {

struct KafkaArgs {
  std::string release;
  std::string min_insync_replicas;
  std::string listener_name;
  std::string sasl_mechanism;
  bool validate_only = false;
  bool static_voters = false;
};

// Returns 0 for "none", and nullopt if the text is neither that nor a positive number.
std::optional<int32_t> ParseMinInsync(const std::string& text) {
  if (IsSameWord(text, "none")) {
    return 0;
  }
  const std::optional<int32_t> number = ParseId(text);
  return number > 0 ? number : std::nullopt;
}

ExitCode EnableKafka(const CommandContext& context, const KafkaArgs& args) {
  const std::optional<int32_t> min_insync = ParseMinInsync(args.min_insync_replicas);
  if (!min_insync.has_value()) {
    return context.Refuse(
        Format("--min-insync-replicas: {} is invalid; use a positive number or none",
               args.min_insync_replicas));
  }
  v1::EnableKafkaRequest request;
  request.set_release(args.release);
  request.set_min_insync_replicas(*min_insync);
  request.set_listener_name(args.listener_name);
  *request.mutable_options() = context.MakeWriteOptions();
  request.mutable_options()->set_validate_only(args.validate_only);
  const Result<v1::EnableKafkaResponse> answer = context.client->EnableKafka(std::move(request));
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (*min_insync == 0) {
    context.err << "warning: the controllers cannot see a min.insync.replicas in the brokers' "
                   "files, and may then "
                   "elect a replica that lacks acknowledged records. Set it as a topic or "
                   "cluster-wide config.\n";
  }
  if (context.json()) {
    return context.PrintJson(*answer);
  }
  context.out << Format("Kafka {} with the features of release {}.\n",
                        args.validate_only ? "can be enabled" : "is enabled", args.release)
              << fmt::format("Brokers cannot use the controllers' ids: {}.\n",
                             fmt::join(answer->controller_ids(), ", "));
  if (!args.validate_only) {
    context.out << "Run `kvorumctl kafka broker-config` to get the brokers' settings.\n";
  }
  return ExitCode::kOk;
}

void PrintSecurityProperties(const std::string& listener, const std::string& mechanism,
                             std::ostream& out) {
  const std::string prefix = "listener.name." + absl::AsciiStrToLower(listener);
  out << "# The truststore holds the controllers' CA.\n"
      << Format("{}.ssl.truststore.type=PEM\n", prefix)
      << Format("{}.ssl.truststore.location=/etc/kafka/controller-ca.crt\n", prefix);
  if (mechanism.empty()) {
    out << "# The keystore holds the broker's key and certificate. For SASL, use "
           "--sasl-mechanism.\n"
        << Format("{}.ssl.keystore.type=PEM\n", prefix)
        << Format("{}.ssl.keystore.location=/etc/kafka/controller-keystore.pem\n", prefix);
    return;
  }
  out << "# Fill in the password from `kvorumctl credential set`.\n"
      << Format("sasl.mechanism.controller.protocol={}\n", mechanism)
      << Format(
             "{}.{}.sasl.jaas.config=org.apache.kafka.common.security.{} required "
             "username=\"kafka\" password=\"PASSWORD\";\n",
             prefix, absl::AsciiStrToLower(mechanism),
             mechanism == "PLAIN" ? "plain.PlainLoginModule" : "scram.ScramLoginModule");
}

void PrintBrokerProperties(const v1::DescribeKafkaResponse& kafka, const KafkaArgs& args,
                           bool has_tls, std::ostream& out) {
  const bool static_voters = args.static_voters;
  const std::string protocol = !args.sasl_mechanism.empty() ? "SASL_SSL"
                               : has_tls                    ? "SSL"
                                                            : "PLAINTEXT";
  std::vector<int32_t> ids;
  std::vector<std::string> addresses;
  for (const v1::DescribeKafkaResponse::Controller& controller : kafka.controllers()) {
    ids.push_back(controller.node_id());
    addresses.push_back((static_voters ? fmt::format("{}@", controller.node_id()) : "") +
                        JoinHostPort(controller.host(), controller.port()));
  }
  out << Format("# Add these lines to server.properties of each broker (features of Kafka {}).\n",
                kafka.release())
      << "# Give each broker a node.id of its own.\n"
      << fmt::format("# Brokers cannot use the controllers' ids: {}.\n", fmt::join(ids, ", "))
      << "process.roles=broker\n"
      << Format("controller.listener.names={}\n", kafka.listener_name())
      << fmt::format("controller.quorum.{}={}\n", static_voters ? "voters" : "bootstrap.servers",
                     fmt::join(addresses, ","))
      << "# Add the broker's own listeners to this map if they have other names.\n"
      << Format(
             "listener.security.protocol.map={}:{},PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_"
             "PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL\n",
             kafka.listener_name(), protocol);
  if (protocol != "PLAINTEXT") {
    PrintSecurityProperties(kafka.listener_name(), args.sasl_mechanism, out);
  }
  out << "# Optional: with these timeouts, a broker waits 3 s for a lost machine instead of 30 s.\n"
         "#controller.socket.timeout.ms=3000\n"
         "#replica.socket.timeout.ms=3000\n"
         "#replica.fetch.backoff.ms=100\n"
         "#socket.connection.setup.timeout.ms=1000\n"
         "#socket.connection.setup.timeout.max.ms=3000\n"
      << "# Format each broker once, before its first start:\n"
      << Format("#   kafka-storage.sh format --config server.properties --cluster-id={0}{1}{0}\n",
                kafka.header().cluster_id().find_first_of("()") == std::string::npos ? "" : "'",
                kafka.header().cluster_id());
}

ExitCode PrintBrokerConfig(const CommandContext& context, const KafkaArgs& args) {
  const Result<v1::DescribeKafkaResponse> answer = context.client->DescribeKafka({});
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (!answer->enabled()) {
    return context.Refuse(
        "Kafka is not enabled on this cluster; run `kvorumctl kafka enable --release 4.0 "
        "--min-insync-replicas 2`",
        ExitCode::kFailed);
  }
  if (answer->generation() != answer->header().applied().generation()) {
    context.err << "warning: this cluster was restored or recovered, so brokers cannot start until "
                   "`kvorumctl cluster resume --brokers-stopped`\n";
  }
  if (context.json()) {
    return context.PrintJson(*answer);
  }
  // A controller with certificates demands TLS of brokers even if this client came in plaintext.
  const Result<v1::DescribeQuorumResponse> quorum = context.client->DescribeQuorum({});
  if (!quorum.ok()) {
    return context.Fail(quorum.error());
  }
  PrintBrokerProperties(*answer, args, !quorum->security().tls_mode().empty(), context.out);
  return ExitCode::kOk;
}

}  // namespace

void AddKafkaCommands(CLI::App& app, CommandContext& context) {
  CLI::App* kafka =
      app.add_subcommand("kafka", "Run unmodified Apache Kafka brokers on this cluster");
  kafka->require_subcommand(1);
  const auto args = std::make_shared<KafkaArgs>();
  CLI::App* enable =
      AddVerb(*kafka, context, "enable",
              "Prepare the cluster for Kafka brokers. This cannot be undone", EnableKafka, args);
  enable
      ->add_option("--release", args->release,
                   "Enable the features of this Kafka release: 4.0 to 4.4. Newer brokers work too")
      ->required();
  enable
      ->add_option("--min-insync-replicas", args->min_insync_replicas,
                   "Set the cluster-wide min.insync.replicas, which overrides the brokers' files. "
                   "Release 4.0 also accepts none")
      ->required();
  enable->add_option("--listener-name", args->listener_name,
                     "Match the brokers' controller.listener.names (default: CONTROLLER)");
  enable->add_flag("--validate-only,--dry-run", args->validate_only,
                   "Check the cluster and change nothing");
  CLI::App* config =
      AddVerb(*kafka, context, "broker-config",
              "Print the properties and the format command for a broker", PrintBrokerConfig, args);
  config
      ->add_option("--sasl-mechanism", args->sasl_mechanism,
                   "Print the properties for logging in to the controllers with this mechanism")
      ->check(CLI::IsMember({"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}));
  config->add_flag("--static-voters", args->static_voters,
                   "Print controller.quorum.voters instead of controller.quorum.bootstrap.servers");
}

}  // namespace kvorum::client::cli
