#include "server/commands/kafka/kafka_commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/acls/acl_ranges.h"
#include "server/commands/configs/configs_commands.h"
#include "server/commands/features/features_commands.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/kafka_features.h"

namespace kvorum {
namespace {

constexpr char kDefaultListenerName[] = "CONTROLLER";
constexpr size_t kMaxListenerNameBytes = 64;

// A validated EnableKafkaRequest.
struct KafkaSetup {
  size_t release = 0;  // index into kKafkaReleases
  int32_t min_insync_replicas = 0;
  std::string listener_name;
};

// Accepts "4.1" and "4.1.2".
absl::StatusOr<size_t> ParseKafkaRelease(std::string_view text) {
  for (size_t i = 0; i < kKafkaReleases.size(); ++i) {
    if (text == kKafkaReleases[i] || text.starts_with(std::string(kKafkaReleases[i]) + ".")) {
      return i;
    }
  }
  return InvalidRequest(fmt::format("release {} is not supported; use one of {}", ShownText(text),
                                    fmt::join(kKafkaReleases, ", ")));
}

absl::StatusOr<KafkaSetup> ParseKafkaSetup(const v1::EnableKafkaRequest& request) {
  KafkaSetup setup{.min_insync_replicas = request.min_insync_replicas()};
  KVORUM_ASSIGN_OR_RETURN(setup.release, ParseKafkaRelease(request.release()));
  if (setup.min_insync_replicas < 0) {
    return InvalidRequest(
        fmt::format("min_insync_replicas is {}; use 1 or more", setup.min_insync_replicas));
  }
  if (setup.min_insync_replicas == 0 &&
      FindKafkaFeature(kKafkaElrFeature)->level_by_release[setup.release] > 0) {
    return InvalidRequest(fmt::format(
        "release {} has eligible leader replicas, which need a cluster-wide {}; give a number",
        kKafkaReleases[setup.release], kMinInsyncReplicas));
  }
  // Brokers convert listener names to upper case.
  for (const char c :
       request.listener_name().empty() ? kDefaultListenerName : request.listener_name()) {
    setup.listener_name += c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  }
  if (setup.listener_name.size() > kMaxListenerNameBytes ||
      setup.listener_name.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") !=
          std::string::npos) {
    return InvalidRequest(
        fmt::format("listener name {} is invalid; use at most {} letters, digits, '_' and '-'",
                    ShownText(request.listener_name()), kMaxListenerNameBytes));
  }
  return setup;
}

// A repeated request succeeds if the cluster is in the state that it asks for.
absl::Status CheckSameKafkaSetup(const MetadataImage& image, const KafkaSetup& setup) {
  const std::string_view release = KafkaReleaseOf(image.features().LevelOf(kKafkaVersionFeature));
  const std::string& listener_name = image.kafka().cluster->listener_name();
  const std::string* min_insync =
      image.configs().Find({v1::CONFIG_RESOURCE_TYPE_BROKER, {}, kMinInsyncReplicas});
  if (release == kKafkaReleases[setup.release] && listener_name == setup.listener_name &&
      (setup.min_insync_replicas == 0 ||
       (min_insync != nullptr && *min_insync == std::to_string(setup.min_insync_replicas)))) {
    return absl::OkStatus();
  }
  return InvalidRequest(fmt::format(
      "Kafka is already enabled with release {}, listener name {} and {} {}; use kafka-features "
      "and "
      "kafka-configs to change levels and configs",
      release, listener_name, kMinInsyncReplicas, min_insync == nullptr ? "none" : *min_insync));
}

absl::Status CheckVotersForKafka(const std::vector<VoterLevels>& voters,
                                 const BrokersImage& brokers) {
  for (const VoterLevels& voter : voters) {
    if (!voter.levels.has_value()) {
      return InvalidRequest(
          fmt::format("controller {} is unreachable, so its Kafka address is unknown; start it, or "
                      "remove it from the quorum",
                      voter.node_id));
    }
    if (!voter.kafka.has_value()) {
      return InvalidRequest(fmt::format(
          "controller {} has no Kafka listener; restart it with --kafka-listener HOST:PORT",
          voter.node_id));
    }
    if (brokers.Find(BrokerId(voter.node_id.value())) != nullptr) {
      return InvalidRequest(fmt::format(
          "broker {} has the id of a controller, which Kafka does not allow; unregister the broker",
          voter.node_id));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckTopicsForKafka(const TopicsImage& topics) {
  for (const auto& [id, topic] : topics.by_id) {
    if (*topic.name == kKafkaMetadataTopic) {
      return InvalidRequest(
          fmt::format("Kafka reserves the topic name '{}'; delete that topic", *topic.name));
    }
    if (topic.is_exclusive) {
      return InvalidRequest(
          fmt::format("a Kafka cluster has no exclusive topics; delete topic '{}'", *topic.name));
    }
  }
  return absl::OkStatus();
}

// Kafka would place replicas on an active broker of another kind and send clients there.
absl::Status CheckBrokersForKafka(const BrokersImage& brokers, const KafkaSetup& setup) {
  FeaturesImage finalized;
  for (const KafkaFeature& feature : kKafkaFeatures) {
    if (const int32_t level = feature.level_by_release[setup.release]; level > 0) {
      finalized.levels.Insert(std::string(feature.name), level);
    }
  }
  for (const auto& [id, broker] : brokers.brokers) {
    SupportedFeatures supported(broker->features.begin(), broker->features.end());
    supported.erase(std::remove_if(supported.begin(), supported.end(),
                                   [](const auto& feature) {
                                     return feature.name() == kMetadataVersionFeature;
                                   }),
                    supported.end());
    if ((!broker->is_fenced || IsKafkaBroker(*broker)) &&
        !CheckSupportsFinalized(finalized, supported).ok()) {
      return InvalidRequest(
          fmt::format("broker {} is not a broker of Kafka {}; stop and unregister it", id,
                      kKafkaReleases[setup.release]));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckFeaturesForKafka(const FeaturesImage& features) {
  for (const auto& [name, level] : features.levels) {
    if (name != kMetadataVersionFeature) {
      return InvalidRequest(fmt::format(
          "feature {} is finalized, so Kafka brokers could not register; downgrade it to 0",
          ShownText(name)));
    }
  }
  return absl::OkStatus();
}

// Returns the records that set the cluster-wide min.insync.replicas.
absl::StatusOr<CommandResult<v1::AlterConfigsResponse>> PlanMinInsync(const CommandContext& context,
                                                                      int32_t value) {
  v1::AlterConfigsRequest request;
  v1::AlterConfigsRequest::Item& item = *request.add_resources();
  item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  v1::AlterConfigsRequest::Operation& operation = *item.add_operations();
  operation.set_name(kMinInsyncReplicas);
  operation.set_operation(v1::CONFIG_OPERATION_SET);
  operation.set_value(std::to_string(value));
  KVORUM_ASSIGN_OR_RETURN(auto result, Execute(context, request));
  if (const v1::ItemStatus& status = result.response.results(0).status(); status.code() != 0) {
    return InvalidRequest(status.message());
  }
  return result;
}

absl::Status PlanKafkaSetup(const CommandContext& context, const KafkaSetup& setup,
                            CommandResult<v1::EnableKafkaResponse>& result) {
  if (setup.min_insync_replicas > 0) {
    KVORUM_ASSIGN_OR_RETURN(auto config, PlanMinInsync(context, setup.min_insync_replicas));
    result.records = std::move(config.records);
    // A result that is too large is cut from the front, so the records below stay in one commit.
    result.is_atomic = config.is_atomic;
  }
  for (const KafkaFeature& feature : kKafkaFeatures) {
    if (const int32_t level = feature.level_by_release[setup.release]; level > 0) {
      v1::FeatureLevelRecord& record = *result.records.emplace_back().mutable_feature_level();
      record.set_name(std::string(feature.name));
      record.set_level(level);
    }
  }
  const Offset offset = context.next_offset + static_cast<int64_t>(result.records.size());
  v1::KafkaClusterRecord& record = *result.records.emplace_back().mutable_kafka_cluster();
  record.set_generation(context.generation);
  record.set_offset(offset.value());
  record.set_listener_name(setup.listener_name);
  record.set_epoch(context.image.provenance().last_epoch.value());
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<CommandResult<v1::EnableKafkaResponse>> Execute(
    const CommandContext& context, const v1::EnableKafkaRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const KafkaSetup setup, ParseKafkaSetup(request));
  const MetadataImage& image = context.image;
  const std::vector<VoterLevels> voters = context.voters();
  CommandResult<v1::EnableKafkaResponse> result;
  for (const VoterLevels& voter : voters) {
    result.response.add_controller_ids(voter.node_id.value());
  }
  if (image.kafka().is_enabled()) {
    if (image.kafka().IsHeld(context.generation)) {
      return InvalidRequest(kKafkaClosedMessage);
    }
    KVORUM_RETURN_IF_ERROR(CheckSameKafkaSetup(image, setup));
    return result;
  }
  if (!image.tenants().by_id.empty()) {
    return InvalidRequest("a cluster with tenants cannot serve Kafka; delete the tenants first");
  }
  KVORUM_RETURN_IF_ERROR(CheckFeaturesForKafka(image.features()));
  KVORUM_RETURN_IF_ERROR(CheckVotersForKafka(voters, image.brokers()));
  KVORUM_RETURN_IF_ERROR(CheckBrokersForKafka(image.brokers(), setup));
  KVORUM_RETURN_IF_ERROR(CheckTopicsForKafka(image.topics()));
  KVORUM_RETURN_IF_ERROR(
      CheckRangesForKafka(image.acls(), kKafkaFeatures.front().level_by_release[setup.release]));
  KVORUM_RETURN_IF_ERROR(CheckConfigsForKafka(context));
  KVORUM_RETURN_IF_ERROR(PlanKafkaSetup(context, setup, result));
  return result;
}

absl::StatusOr<v1::DescribeKafkaResponse> Query(const QueryContext& context,
                                                const v1::DescribeKafkaRequest& /*request*/) {
  const KafkaImage& kafka = context.image.kafka();
  v1::DescribeKafkaResponse response;
  if (!kafka.is_enabled()) {
    return response;
  }
  response.set_enabled(true);
  response.set_generation(kafka.cluster->generation());
  response.set_metadata_version(context.image.features().LevelOf(kKafkaVersionFeature));
  response.set_release(std::string(KafkaReleaseOf(response.metadata_version())));
  response.set_listener_name(kafka.cluster->listener_name());
  if (kafka.quorum != nullptr) {
    for (const v1::KafkaVoter& voter : kafka.quorum->voters()) {
      v1::DescribeKafkaResponse::Controller& controller = *response.add_controllers();
      controller.set_node_id(voter.node_id());
      controller.set_host(voter.host());
      controller.set_port(voter.port());
    }
  }
  return response;
}

std::optional<v1::MetadataRecord> UpdateKafkaQuorum(const KafkaImage& kafka,
                                                    const std::vector<VoterLevels>& voters) {
  v1::MetadataRecord record;
  v1::KafkaQuorumRecord& quorum = *record.mutable_kafka_quorum();
  quorum.set_listener_name(kafka.cluster->listener_name());
  for (const VoterLevels& voter : voters) {
    const v1::KafkaVoter* known = kafka.FindVoter(voter.node_id.value());
    if (voter.kafka.has_value()) {
      *quorum.add_voters() = *voter.kafka;
    } else if (!voter.levels.has_value() && known != nullptr) {
      *quorum.add_voters() = *known;  // it has not contacted this leader yet
    }
  }
  if (quorum.voters().empty() || (kafka.quorum != nullptr && kafka.quorum->SerializeAsString() ==
                                                                 quorum.SerializeAsString())) {
    return std::nullopt;
  }
  return record;
}

}  // namespace kvorum
