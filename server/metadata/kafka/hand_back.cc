// Ends a Kafka cluster, so that KRaft can continue it (metadata rule C13).
#include <fmt/format.h>

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/metadata/balance/throttles.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/kafka/kafka_commands.h"

namespace kvorum {
namespace {

constexpr size_t kMaxVoterHostBytes = 255;

// Returns the voter as KRaft needs it: with a directory id only in a dynamic quorum.
absl::StatusOr<v1::KafkaVoter> ToKraftVoter(const v1::KafkaClusterRecord& cluster,
                                            v1::KafkaVoter voter) {
  const v1::KafkaVoter* former = nullptr;
  for (const v1::KafkaVoter& known : cluster.kraft_voters()) {
    former = known.node_id() == voter.node_id() ? &known : former;
  }
  if (HasStaticQuorum(cluster)) {
    if (former == nullptr) {
      return InvalidRequest(
          fmt::format("controller {} is not in controller.quorum.voters of the static quorum, so "
                      "the brokers would not find it; remove it from the quorum first",
                      voter.node_id()));
    }
    return *former;
  }
  if (voter.directory_id().empty() && former != nullptr) {
    voter.set_directory_id(former->directory_id());
  }
  if (voter.directory_id().size() != Uuid::kBytes || voter.host().empty() ||
      voter.host().size() > kMaxVoterHostBytes || voter.port() == 0 || voter.port() > UINT16_MAX) {
    return InvalidRequest(
        fmt::format("the Kafka address or directory id of controller {} is unknown; start it with "
                    "`kvorumd kafka start`",
                    voter.node_id()));
  }
  return voter;
}

absl::Status CheckSameVoters(const CommandContext& context, const v1::HandBackRequest& request) {
  std::multiset<int32_t> named;
  for (const v1::KafkaVoter& voter : request.voters()) {
    named.insert(voter.node_id());
  }
  std::multiset<int32_t> current;
  for (const VoterLevels& voter : context.voters()) {
    current.insert(voter.node_id.value());
  }
  if (named != current) {
    return InvalidRequest("voters: must name each current voter once");
  }
  const auto& former = context.image.kafka().cluster->kraft_voters();
  for (const v1::KafkaVoter& voter : former) {
    if (voter.directory_id().empty() && !current.contains(voter.node_id())) {
      return InvalidRequest(fmt::format(
          "controller {} of the static quorum is no longer a voter; add it to the quorum first",
          voter.node_id()));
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
  if (!kafka.is_enabled() || kafka.IsHeld(context.generation) ||
      kafka.cluster->kraft_voters().empty()) {
    return InvalidRequest(
        "this cluster was not created by `kvorumd kafka start`, or was restored since; move it "
        "with "
        "`kvorumd kafka export`");
  }
  KVORUM_RETURN_IF_ERROR(CheckNoThrottles(context.image));
  KVORUM_RETURN_IF_ERROR(CheckSameVoters(context, request));
  CommandResult<v1::HandBackResponse> result;
  v1::KafkaClusterRecord& record = *result.records.emplace_back().mutable_kafka_cluster();
  record = *kafka.cluster;
  record.clear_kraft_voters();
  for (const v1::KafkaVoter& voter : request.voters()) {
    KVORUM_ASSIGN_OR_RETURN(v1::KafkaVoter kraft_voter, ToKraftVoter(*kafka.cluster, voter));
    KVORUM_RETURN_IF_ERROR(CheckKraftController(context.image, kraft_voter));
    *record.add_kraft_voters() = std::move(kraft_voter);
  }
  record.set_final_offset(context.next_offset.value() + 1);
  record.set_final_epoch(context.image.provenance().last_epoch.value());
  for (std::string& note : DescribeLeftBehind(context.image)) {
    result.response.add_notes(std::move(note));
  }
  return result;
}

}  // namespace kvorum
