// Opens the Kafka listener after a restore or a recovery (metadata rule C11).
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/configs/configs_commands.h"
#include "server/commands/kafka/kafka_commands.h"
#include "server/metadata/configs/config_keys.h"

namespace kvorum {
namespace {

absl::Status CheckBrokersAreStopped(const CommandContext& context) {
  for (const VoterLevels& voter : context.voters()) {
    if (voter.levels.has_value() && !voter.kafka.has_value()) {
      return InvalidRequest(fmt::format(
          "controller {} has no Kafka listener; restart it with --kafka-listener HOST:PORT",
          voter.node_id));
    }
  }
  const std::optional<std::vector<int32_t>> running = context.liveness.RunningKafkaBrokers();
  if (!running.has_value()) {
    return MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                     "the active controller is still looking for running brokers; try again in a "
                     "few seconds");
  }
  if (!running->empty()) {
    return InvalidRequest(fmt::format(
        "these brokers are running: {}. They would delete every topic that the restored metadata "
        "lacks, so stop them and try again. If another program listens on a broker's address, run "
        "`kvorumctl broker unregister` for that broker",
        fmt::join(*running, ", ")));
  }
  return absl::OkStatus();
}

// Returns the record that deletes the cluster-wide broker.unfence.enable, if that is set.
absl::StatusOr<std::vector<v1::MetadataRecord>> AllowUnfencing(const CommandContext& context) {
  v1::AlterConfigsRequest request;
  v1::AlterConfigsRequest::Item& item = *request.add_resources();
  item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  v1::AlterConfigsRequest::Operation& operation = *item.add_operations();
  operation.set_name(kUnfenceEnable);
  operation.set_operation(v1::CONFIG_OPERATION_DELETE);
  KVORUM_ASSIGN_OR_RETURN(auto result, Execute(context, request));
  return std::move(result.records);
}

}  // namespace

absl::StatusOr<CommandResult<v1::ResumeKafkaResponse>> Execute(
    const CommandContext& context, const v1::ResumeKafkaRequest& request) {
  const KafkaImage& kafka = context.image.kafka();
  if (!kafka.is_enabled()) {
    return InvalidRequest(
        "this is not a Kafka cluster; run `kvorumctl cluster resume` without --brokers-stopped");
  }
  CommandResult<v1::ResumeKafkaResponse> result;
  if (!kafka.IsHeld(context.generation)) {
    return result;
  }
  if (!request.brokers_stopped()) {
    return InvalidRequest(kKafkaClosedMessage);
  }
  KVORUM_RETURN_IF_ERROR(CheckBrokersAreStopped(context));
  KVORUM_ASSIGN_OR_RETURN(result.records, AllowUnfencing(context));
  // The listener refuses every position up to this record. A broker that was overlooked therefore
  // never receives the restored metadata while it runs.
  const Offset offset = context.next_offset + static_cast<int64_t>(result.records.size());
  v1::KafkaClusterRecord& record = *result.records.emplace_back().mutable_kafka_cluster();
  record.set_generation(context.generation);
  record.set_offset(offset.value());
  record.set_listener_name(kafka.cluster->listener_name());
  // A dynamic quorum stays dynamic even if its files still have controller.quorum.voters.
  const std::vector<VoterLevels> voters = context.voters();
  if (!HasStaticQuorum(*kafka.cluster) &&
      std::any_of(voters.begin(), voters.end(),
                  [](const auto& voter) { return voter.profile.has_value(); })) {
    *record.mutable_kraft_voters() = kafka.cluster->kraft_voters();
  }
  return result;
}

}  // namespace kvorum
