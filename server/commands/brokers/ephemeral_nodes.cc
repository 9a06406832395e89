#include "server/commands/brokers/ephemeral_nodes.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/brokers/broker_fencing.h"
#include "server/commands/brokers/leases.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

absl::Status CheckEphemeralRequest(const v1::RegisterBrokerRequest& request) {
  // Features and directories would let one service block upgrades and other brokers.
  if (request.broker_id() != -1 || request.topics().empty() || !request.log_dirs().empty() ||
      !request.features().empty()) {
    return InvalidRequest(
        "an ephemeral node must send broker_id -1 and at least one topic, and no log directories "
        "or features");
  }
  return absl::OkStatus();
}

// Returns the registration of an earlier attempt, or null if there is capacity for a new one.
absl::StatusOr<const Broker*> FindRegistrationOrCapacity(const CommandContext& context,
                                                         std::string_view incarnation) {
  size_t total = 0;
  size_t own = 0;
  for (const auto& [epoch, lease] : context.image.claims().leases) {
    const Broker* node = FindHolder(context.image, *lease);
    if (node == nullptr || !node->is_ephemeral) {
      continue;
    }
    ++total;
    if (lease->principal() != context.principal) {
      continue;
    }
    if (node->incarnation.bytes() == incarnation) {
      return node;
    }
    own += context.principal.empty() ? 0 : 1;
  }
  const MetadataLimits& limits = context.limits;
  if (total >= limits.max_ephemeral_nodes || own >= limits.max_ephemeral_nodes_per_principal) {
    return MakeError(
        ErrorReason::LIMIT_EXCEEDED,
        fmt::format("the limit is {} ephemeral nodes, and {} for one principal; stop some first",
                    limits.max_ephemeral_nodes, limits.max_ephemeral_nodes_per_principal));
  }
  return nullptr;
}

// A recovery or a new cluster uses offsets again, and the epoch is the offset. The hash keeps a new
// node from getting both the id and the epoch of a node whose registration was lost.
BrokerId ChooseEphemeralId(const CommandContext& context, std::string_view incarnation) {
  const auto spread = static_cast<int64_t>(Hash64(incarnation, 0) % kEphemeralIdCount);
  for (int64_t number = context.next_offset.value() + spread;; ++number) {
    const BrokerId id(kFirstEphemeralId.value() + static_cast<int32_t>(number % kEphemeralIdCount));
    if (context.image.brokers().Find(id) == nullptr &&
        context.image.topics().LoadOf(id).replicas == 0) {
      return id;
    }
  }
}

}  // namespace

absl::StatusOr<CommandResult<v1::RegisterBrokerResponse>> RegisterEphemeralNode(
    const CommandContext& context, const v1::RegisterBrokerRequest& request,
    v1::RegisterBrokerRecord record) {
  KVORUM_RETURN_IF_ERROR(CheckEphemeralRequest(request));
  KVORUM_ASSIGN_OR_RETURN(v1::LeaseRecord lease,
                          PlanLease(context, request.topics(), request.ephemeral_lease(),
                                    context.policy.max_lease, request.capacity()));
  KVORUM_ASSIGN_OR_RETURN(const Broker* earlier,
                          FindRegistrationOrCapacity(context, request.incarnation_id()));
  const BrokerId id =
      earlier == nullptr ? ChooseEphemeralId(context, request.incarnation_id()) : earlier->id;
  const int64_t epoch = earlier == nullptr ? context.next_offset.value() : earlier->epoch.value();
  CommandResult<v1::RegisterBrokerResponse> result;
  result.response.set_ephemeral_id(id.value());
  result.response.set_broker_epoch(epoch);
  if (earlier != nullptr) {
    return result;
  }
  record.set_broker_id(id.value());
  record.set_broker_epoch(epoch);
  record.set_ephemeral(true);
  record.set_fenced(!MayUnfence(context.image, id));
  *result.records.emplace_back().mutable_register_broker() = std::move(record);
  lease.set_broker_id(id.value());
  lease.set_broker_epoch(epoch);
  lease.set_reports_progress(true);
  lease.set_principal(std::string(context.principal));
  *result.records.emplace_back().mutable_lease() = std::move(lease);
  return result;
}

absl::Status CheckNotEphemeral(const BrokersImage& brokers, BrokerId id) {
  if (const Broker* broker = brokers.Find(id); broker != nullptr && broker->is_ephemeral) {
    return InvalidRequest(
        fmt::format("id {} belongs to an ephemeral node, which can only claim exclusive "
                    "partitions; use another id",
                    id));
  }
  return absl::OkStatus();
}

}  // namespace kvorum
