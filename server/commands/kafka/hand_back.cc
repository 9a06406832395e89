// Ends a Kafka cluster, so that KRaft can continue it (metadata rule C13).
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/balance/throttles.h"
#include "server/commands/kafka/history_guard.h"
#include "server/commands/kafka/kafka_commands.h"
#include "server/commands/voters/kraft_voters.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/kafka_features.h"

namespace kvorum {
namespace {

constexpr size_t kMaxVoterHostBytes = 255;

// Returns the voter as KRaft needs it: with a directory id only in a dynamic quorum.
absl::StatusOr<v1::KafkaVoter> ToKraftVoter(const CommandContext& context, v1::KafkaVoter voter) {
  const KafkaImage& kafka = context.image.kafka();
  const bool is_static = HasStaticQuorum(*kafka.cluster);
  // The log's entries follow a change of the voters only at the controller's next timer.
  const v1::MetadataRecord current = WithKraftVoters(*kafka.cluster, context.voters(), is_static);
  const v1::KafkaVoter* stored =
      FindKafkaVoter(current.kafka_cluster().kraft_voters(), voter.node_id());
  if (is_static) {
    voter.clear_directory_id();
  } else if (voter.directory_id().empty() && stored != nullptr) {
    voter.set_directory_id(stored->directory_id());
  }
  const v1::KafkaVoter* announced = kafka.FindVoter(voter.node_id());
  if (const v1::KafkaVoter* known =
          announced == nullptr && voter.host().empty() ? stored : announced) {
    voter.set_host(known->host());
    voter.set_port(known->port());
  }
  if ((!is_static && voter.directory_id().size() != Uuid::kBytes) || voter.host().empty() ||
      voter.host().size() > kMaxVoterHostBytes || voter.port() == 0 || voter.port() > UINT16_MAX) {
    return InvalidRequest(
        fmt::format("the Kafka address or directory id of controller {} is unknown; start it with "
                    "`kvorumd kafka start`",
                    voter.node_id()));
  }
  return voter;
}

// Returns the first release that enables all finalized levels, or else the newest one.
std::string_view OldestKafkaRelease(const FeaturesImage& features) {
  size_t release = 0;
  for (const KafkaFeature& feature : kKafkaFeatures) {
    while (release + 1 < kKafkaReleases.size() &&
           feature.level_by_release[release] < features.LevelOf(feature.name)) {
      ++release;
    }
  }
  return kKafkaReleases[release];
}

absl::Status CheckSameVoters(const CommandContext& context, const v1::HandBackRequest& request) {
  std::multiset<int32_t> named;
  for (const v1::KafkaVoter& voter : request.voters()) {
    named.insert(voter.node_id());
  }
  std::multiset<int32_t> current;
  uint64_t hash = 0;
  for (const VoterLevels& voter : context.voters()) {
    current.insert(voter.node_id.value());
    hash += StaticVoterHash(voter.node_id.value());
  }
  if (named != current) {
    return InvalidRequest(
        fmt::format("the request must name each current voter once, and these are now {}. If the "
                    "voters are changing, wait until that has finished and try again",
                    fmt::join(current, ", ")));
  }
  for (const VoterLevels& voter : context.voters()) {
    if (HasStaticQuorum(*context.image.kafka().cluster) && voter.profile.has_value() &&
        voter.profile->static_voters_hash != hash) {
      return InvalidRequest(fmt::format(
          "the voters of this static quorum are {}, but controller {} runs with other ones in "
          "controller.quorum.voters. Correct its file and restart it, or make the quorum dynamic "
          "with `kafka-features upgrade --feature kraft.version=1`",
          fmt::join(current, ", "), voter.node_id));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckKraftController(const MetadataImage& image, const v1::KafkaVoter& controller) {
  const int32_t id = controller.node_id();
  if (image.brokers().Find(BrokerId(id)) != nullptr) {
    return InvalidRequest(fmt::format("controller {} has the id of a broker; choose another", id));
  }
  const v1::KafkaVoter* known = image.kafka().FindVoter(id);
  if (known != nullptr && (!absl::EqualsIgnoreCase(known->host(), controller.host()) ||
                           known->port() != controller.port())) {
    return InvalidRequest(
        fmt::format("brokers know controller {} at {}:{} and keep their connections by id; give "
                    "the KRaft controller that address, or a new id",
                    id, known->host(), known->port()));
  }
  return absl::OkStatus();
}

std::vector<std::string> DescribeLeftBehind(const MetadataImage& image) {
  std::vector<std::string> notes;
  if (const size_t count = image.entries().entries.size(); count > 0) {
    notes.push_back(fmt::format("Entries and locks are not exported ({}).", count));
  }
  if (const size_t count = image.policies().by_name.size(); count > 0) {
    notes.push_back(
        fmt::format("Topic policies are not exported ({}), so KRaft will not enforce them or "
                    "protect topics from deletion.",
                    count));
  }
  for (const auto& [id, acl] : image.acls().by_id) {
    if (acl->binding().resource_type() == v1::ACL_RESOURCE_TYPE_ENTRY) {
      notes.emplace_back("ACLs for entries are not exported.");
      break;
    }
  }
  for (const auto& [id, broker] : image.brokers().brokers) {
    if (broker->is_drained) {
      notes.push_back(fmt::format("Broker {} is drained, but KRaft will let it lead again.", id));
    }
  }
  for (const auto& [key, config] : image.configs().configs) {
    if (key.name == kUnfenceEnable) {
      notes.push_back(
          fmt::format("KRaft lacks the config {} and will unfence every broker.", kUnfenceEnable));
      break;
    }
  }
  return notes;
}

absl::StatusOr<CommandResult<v1::HandBackResponse>> Execute(const CommandContext& context,
                                                            const v1::HandBackRequest& request) {
  const KafkaImage& kafka = context.image.kafka();
  if (kafka.IsHeld(context.generation)) {
    return InvalidRequest(kKafkaClosedMessage);
  }
  if (!kafka.is_enabled() || kafka.cluster->kraft_voters().empty()) {
    return InvalidRequest(
        "these controllers were not started by `kvorumd kafka start`; move the cluster with "
        "`kvorumd kafka export`");
  }
  KVORUM_RETURN_IF_ERROR(CheckNoThrottles(context.image));
  KVORUM_RETURN_IF_ERROR(CheckSameVoters(context, request));
  KVORUM_RETURN_IF_ERROR(CheckSafeForKraft(context.image, &context.liveness, request.overrides()));
  CommandResult<v1::HandBackResponse> result;
  v1::KafkaClusterRecord& record = *result.records.emplace_back().mutable_kafka_cluster();
  record = *kafka.cluster;
  record.clear_kraft_voters();
  for (const v1::KafkaVoter& voter : request.voters()) {
    KVORUM_ASSIGN_OR_RETURN(v1::KafkaVoter kraft_voter, ToKraftVoter(context, voter));
    KVORUM_RETURN_IF_ERROR(CheckKraftController(context.image, kraft_voter));
    *record.add_kraft_voters() = std::move(kraft_voter);
  }
  record.set_final_offset(context.next_offset.value() + 1);
  record.set_final_epoch(context.image.provenance().last_epoch.value());
  for (std::string& note : DescribeLeftBehind(context.image)) {
    result.response.add_notes(std::move(note));
  }
  if (HasStaticQuorum(record)) {
    result.response.add_notes(
        "The quorum is static, so every broker needs these controllers in "
        "controller.quorum.voters.");
  }
  result.response.add_notes(fmt::format("KRaft must be Kafka {} or later.",
                                        OldestKafkaRelease(context.image.features())));
  return result;
}

}  // namespace kvorum
