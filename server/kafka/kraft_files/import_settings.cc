// Translates KRaft's configs, quotas, ACLs and credentials. The ordinary commands validate them, so
// the import accepts exactly what a Kafka cluster on Kvorum accepts.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/random.h"
#include "server/commands/acls/acls_commands.h"
#include "server/commands/configs/resource_plan.h"
#include "server/commands/quotas/quotas_commands.h"
#include "server/kafka/kraft_files/import_builder.h"
#include "server/kafka/properties/findings.h"
#include "server/kafka/properties/property_values.h"
#include "server/kafka/view/names.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/kafka_features.h"

namespace kvorum::kafka {
namespace {

using ConfigValues = std::map<std::string, std::string>;

constexpr char kUncleanElection[] = "unclean.leader.election.enable";
// Older clusters can still store these topic configs, but Kafka 4 neither reads nor lists them.
constexpr auto kRetiredTopicConfigs =
    std::to_array<std::string_view>({"message.downconversion.enable", "message.format.version",
                                     "message.timestamp.difference.max.ms"});

class NoLiveness final : public BrokerLiveness {
 public:
  bool HasLiveSession(BrokerId /*broker*/) const override { return false; }
  std::optional<Offset> AppliedOffset(BrokerId /*broker*/) const override { return std::nullopt; }
  std::optional<int64_t> HeartbeatAgeMs(BrokerId /*broker*/) const override { return std::nullopt; }
  std::string LastRejection(BrokerId /*broker*/) const override { return {}; }
};

// Returns the arguments with which kafka-configs names a resource.
std::string EntityArguments(const KraftState::ConfigResource& resource) {
  const auto& [type, name] = resource;
  const std::string_view kind = type == kTopicResource    ? "topics"
                                : type == kBrokerResource ? "brokers"
                                : type == kGroupResource  ? "groups"
                                                          : "client-metrics";
  return fmt::format("--entity-type {} {}", kind,
                     name.empty() ? "--entity-default" : "--entity-name " + ShownText(name));
}

// Returns why a command with one item was refused, or an empty string.
template <typename Result>
std::string RefusalOf(const absl::StatusOr<Result>& result) {
  return result.ok() ? result->response.results(0).status().message() : MessageOf(result.status());
}

class SettingsImport {
 public:
  explicit SettingsImport(ImportBuilder& builder)
      : builder_(builder), state_(builder.log.state), report_(builder.report) {}

  void Run() {
    // The rules for other resources read the cluster-wide configs.
    const KraftState::ConfigResource cluster{kBrokerResource, ""};
    base_ = builder_.Image();
    const auto found = state_.configs.find(cluster);
    ImportConfigs(
        cluster, WithStaticConfigs(found == state_.configs.end() ? ConfigValues() : found->second));
    base_ = builder_.Image();
    for (const auto& [resource, values] : state_.configs) {
      if (resource != cluster) {
        ImportConfigs(resource, values);
      }
    }
    for (const auto& [entity, limits] : state_.quotas) {
      ImportQuota(entity, limits);
    }
    ImportAcls();
    for (const auto& [key, credential] : state_.credentials) {
      ImportCredential(credential);
    }
    ReviewTokens();
    CheckLimits(*builder_.Image());
  }

 private:
  CommandContext Context() {
    return {.image = *base_,
            .next_offset = builder_.log.end.offset,
            .random = random_,
            .liveness = liveness_,
            .voters = [] { return std::vector<VoterLevels>(); },
            .policy = policy_};
  }

  // KRaft's controllers also read two cluster-wide values from their own files.
  ConfigValues WithStaticConfigs(ConfigValues values) {
    const std::optional<int32_t> chosen = builder_.choices.min_insync_replicas;
    if (const auto stored = values.find(kMinInsyncReplicas); stored != values.end()) {
      if (chosen.has_value() && Trim(stored->second) != std::to_string(*chosen)) {
        AddObstacle(report_,
                    fmt::format("The cluster-wide min.insync.replicas is already {}.",
                                ShownText(stored->second)),
                    "Omit --min-insync-replicas, or change the config with kafka-configs.");
      }
    } else if (builder_.choices.keeps_file) {
      // KRaft stores the value of its file when it turns this feature on.
      if (state_.features.contains(kKafkaElrFeature)) {
        values[kMinInsyncReplicas] =
            PropertyOr(builder_.properties.static_configs, kMinInsyncReplicas, "1");
      }
    } else if (chosen > 0) {
      values[kMinInsyncReplicas] = std::to_string(*chosen);
      report_.add_notes(fmt::format(
          "The cluster-wide min.insync.replicas becomes {}, which overrides the brokers' files.",
          *chosen));
    } else if (!chosen.has_value() || state_.features.contains(kKafkaElrFeature)) {
      AddObstacle(report_,
                  "The log has no cluster-wide min.insync.replicas. Kvorum cannot read the "
                  "brokers' files, and needs the value to elect only replicas that have all data.",
                  "Add --min-insync-replicas with the brokers' value. Use none only if every topic "
                  "sets its own and eligible leader replicas are off.");
    }
    if (!builder_.properties.allows_unclean_election || values.contains(kUncleanElection)) {
      return values;
    }
    // A new cluster cannot apply the remedy before it starts.
    if (builder_.choices.keeps_file && state_.brokers.empty()) {
      values[kUncleanElection] = "true";
    } else {
      AddObstacle(report_, "unclean.leader.election.enable is true only in the controllers' files.",
                  "Run `kafka-configs --alter --entity-type brokers --entity-default --add-config "
                  "unclean.leader.election.enable=true`.");
    }
    return values;
  }

  void ImportConfigs(const KraftState::ConfigResource& source, const ConfigValues& values) {
    const std::string entity = EntityArguments(source);
    v1::ConfigResource resource;
    resource.set_type(FromKafka(kResourceTypes, source.first));
    resource.set_name(source.second);
    const bool is_topic = source.first == kTopicResource;
    if (resource.type() == v1::CONFIG_RESOURCE_TYPE_UNSPECIFIED) {
      return AddObstacle(report_, fmt::format("Config resource type {} is unknown.", source.first),
                         "Use a newer release of Kvorum.");
    }
    if (is_topic && base_->topics().Find(source.second) == nullptr) {
      return report_.add_notes(fmt::format("The configs of the missing topic {} are left out.",
                                           ShownText(source.second)));
    }
    // KRaft refuses every change to the configs of a broker that is not registered.
    const int64_t id = ParseWhole(source.second).value.value_or(-1);
    const bool is_frozen = source.first == kBrokerResource && !source.second.empty() &&
                           (id > INT32_MAX || !state_.brokers.contains(static_cast<int32_t>(id)));
    const auto refuse = [&](const std::string& problem, const std::string& remedy) {
      // A controller's own configs can decide whom it admits.
      if (is_frozen && !state_.registered_controllers.contains(static_cast<int32_t>(id))) {
        report_.add_notes(fmt::format("{} Broker {} is not registered, so that is left out.",
                                      problem, ShownText(source.second)));
      } else {
        AddObstacle(report_, problem, remedy);
      }
    };
    const CommandContext context = Context();
    ResourcePlan plan(context, resource);
    for (const auto& [name, value] : values) {
      v1::AlterConfigsRequest::Operation operation;
      operation.set_operation(v1::CONFIG_OPERATION_SET);
      operation.set_name(name);
      operation.set_value(value);
      if (is_topic &&
          std::count(kRetiredTopicConfigs.begin(), kRetiredTopicConfigs.end(), name) > 0) {
        report_.add_notes(fmt::format("Config {} of topic {} is left out, as Kafka 4 ignores it.",
                                      name, source.second));
      } else if (const absl::Status status = plan.Add(name, operation); !status.ok()) {
        refuse(fmt::format("Kvorum refuses a config: {}.", MessageOf(status)),
               fmt::format("Change it, or run `kafka-configs --alter {} --delete-config {}`.",
                           entity, ShownText(name)));
      }
    }
    const absl::StatusOr<std::vector<v1::MetadataRecord>> records = plan.Finish();
    if (!records.ok()) {
      return refuse(fmt::format("Configs conflict: {}.", MessageOf(records.status())),
                    fmt::format("Change them with `kafka-configs --alter {}`.", entity));
    }
    AddAll(*records);
  }

  void ImportQuota(const KraftState::QuotaEntity& entity,
                   const std::map<std::string, double>& limits) {
    v1::AlterClientQuotasRequest request;
    v1::AlterClientQuotasRequest::Item& item = *request.add_entities();
    std::string shown;
    for (const auto& [type, name] : entity) {
      v1::QuotaEntity& part = *item.add_entity();
      part.set_type(FromKafka(kQuotaEntityTypes, type));
      if (name.has_value()) {
        part.set_name(*name);
      }
      shown += fmt::format(" {}={}", type, name.has_value() ? ShownText(*name) : "<default>");
    }
    // The migration from ZooKeeper wrote such quotas, and KRaft refuses to delete them.
    if (std::any_of(entity.begin(), entity.end(),
                    [](const auto& part) { return part.second == ""; })) {
      return report_.add_notes(fmt::format(
          "The quota of{} has an empty name and is left out. If it was meant as a default, set it "
          "again with --entity-default.",
          shown));
    }
    for (const auto& [key, value] : limits) {
      auto& operation = *item.add_operations();
      operation.set_key(key);
      operation.set_value(value);
    }
    const auto result = Execute(Context(), request);
    if (const std::string why = RefusalOf(result); !why.empty()) {
      return AddObstacle(report_, fmt::format("Kvorum refuses the quota of{}: {}.", shown, why),
                         "Change or delete it with kafka-configs.");
    }
    AddAll(result->records);
  }

  void ImportAcls() {
    std::set<std::string> bindings;
    std::map<std::string, int64_t> grants;  // by principal
    for (const auto& [id, acl] : state_.acls) {
      v1::CreateAclsRequest request;
      v1::AclBinding& binding = *request.add_acls();
      // Kvorum's own resource type must not pass as one of Kafka's.
      binding.set_resource_type(static_cast<v1::AclResourceType>(
          acl.resource_type == v1::ACL_RESOURCE_TYPE_ENTRY ? 0 : acl.resource_type));
      binding.set_resource_name(acl.resource_name);
      binding.set_pattern_type(static_cast<v1::AclPatternType>(acl.pattern_type));
      binding.set_principal(acl.principal);
      binding.set_host(acl.host);
      binding.set_operation(static_cast<v1::AclOperation>(acl.operation));
      binding.set_permission(static_cast<v1::AclPermission>(acl.permission));
      const std::string shown = fmt::format("the ACL of {} on {}", ShownText(acl.principal),
                                            ShownText(acl.resource_name));
      auto result = Execute(Context(), request);
      if (const std::string why = id.is_zero() ? "it has no id" : RefusalOf(result); !why.empty()) {
        AddObstacle(report_, fmt::format("Kvorum refuses {}: {}.", shown, why),
                    "Remove it with kafka-acls, and add an equivalent one.");
      } else if (auto& record = *result->records.front().mutable_access_control_entry();
                 !bindings.insert(record.binding().SerializeAsString()).second) {
        report_.add_notes(fmt::format("A duplicate of {} is left out.", shown));
      } else {
        record.set_id(id.ToBytes());
        AddAll(result->records);
        grants[acl.principal] += acl.permission == v1::ACL_PERMISSION_ALLOW ? 1 : 0;
      }
    }
    for (const auto& [principal, count] : grants) {
      if (count > 0) {
        report_.add_notes(fmt::format(
            "The ACLs that allow {} ({}) will also apply to a gRPC client whose certificate has "
            "that name.",
            ShownText(principal), count));
      }
    }
    if (!state_.acls.empty() && !builder_.properties.uses_authorization &&
        !builder_.choices.keeps_file) {
      AddObstacle(
          report_, "The cluster has ACLs, but the controllers have no authorizer.",
          "Set authorizer.class.name on the controllers, with an SSL or SASL_SSL listener.");
    }
  }

  void ImportCredential(const UserScramCredentialRecord& in) {
    const size_t key_bytes = in.mechanism == v1::SCRAM_MECHANISM_SHA_256   ? 32
                             : in.mechanism == v1::SCRAM_MECHANISM_SHA_512 ? 64
                                                                           : 0;
    if (in.user.empty() || key_bytes == 0 || in.stored_key.data.size() != key_bytes ||
        in.server_key.data.size() != key_bytes || in.iterations <= 0) {
      return AddObstacle(report_,
                         fmt::format("A SCRAM credential of {} is invalid.", ShownText(in.user)),
                         "Set it again, or delete it, with kafka-configs.");
    }
    v1::MetadataRecord record;
    v1::UserScramCredentialRecord& out = *record.mutable_user_scram_credential();
    out.set_user(in.user);
    out.set_mechanism(static_cast<v1::ScramMechanism>(in.mechanism));
    out.set_salt(in.salt.data);
    out.set_stored_key(in.stored_key.data);
    out.set_server_key(in.server_key.data);
    out.set_iterations(in.iterations);
    builder_.Add(record);
  }

  void ReviewTokens() {
    const size_t count = state_.delegation_tokens.size();
    if (count > 0 && builder_.choices.drops_delegation_tokens) {
      report_.add_notes(fmt::format("Delegation tokens are left out ({}).", count));
    } else if (count > 0) {
      AddObstacle(
          report_,
          fmt::format("The cluster has delegation tokens ({}), which Kvorum lacks.", count),
          fmt::format("Move their clients to SCRAM, then expire the tokens{}.",
                      builder_.choices.keeps_file ? "" : " or add --drop-delegation-tokens"));
    }
  }

  void CheckLimits(const MetadataImage& image) {
    const auto check = [this](std::string_view what, size_t count, size_t limit) {
      if (count > limit) {
        AddObstacle(report_,
                    fmt::format("The cluster has {} {}; the limit is {}.", count, what, limit),
                    "Delete some of them. kvorum.max-acls, kvorum.max-topics and "
                    "kvorum.max-partitions in the file raise those three limits.");
      }
    };
    const MetadataLimits& limits = builder_.properties.limits;
    check("topics", image.topics().by_id.size(), limits.max_topics);
    check("partitions", image.topics().partition_count, limits.max_partitions);
    check("configs", image.configs().configs.size(), limits.max_configs);
    check("quota entities", image.quotas().quotas.size(), limits.max_quota_entities);
    check("ACLs", image.acls().by_id.size(), limits.max_acls);
    check("SCRAM credentials", image.credentials().credentials.size(),
          limits.max_scram_credentials);
  }

  void AddAll(const std::vector<v1::MetadataRecord>& records) {
    for (const v1::MetadataRecord& record : records) {
      builder_.Add(record);
    }
  }

  ImportBuilder& builder_;
  const KraftState& state_;
  v1::KafkaImportReport& report_;
  const CommandPolicy policy_{
      .has_remote_storage = builder_.properties.has_remote_storage,
      .static_configs = std::make_shared<StaticConfigs>(builder_.properties.static_configs)};
  std::shared_ptr<const MetadataImage> base_;  // the image that the commands see
  Random random_{0};
  NoLiveness liveness_;
};

}  // namespace

void ImportSettings(ImportBuilder& builder) { SettingsImport(builder).Run(); }

}  // namespace kvorum::kafka
