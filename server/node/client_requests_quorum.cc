// The part of ClientRequests that changes the voters.
#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "server/base/errors.h"
#include "server/commands/tenants/tenant_credentials.h"
#include "server/node/client_requests.h"

namespace kvorum {

absl::Status ClientRequests::CheckKafkaVoter(NodeId node) const {
  const MetadataImage& image = *ports_.controller.latest();
  if (!image.kafka().is_enabled()) {
    return absl::OkStatus();
  }
  if (image.brokers().Find(BrokerId(node.value())) != nullptr) {
    return InvalidRequest(fmt::format(
        "a broker has the id {}, and Kafka does not let a controller share it; use another node id",
        node));
  }
  if (const PeerEndpoints& known = ports_.peers.EndpointsOf(node);
      !known.client.empty() && !known.kafka.has_value() &&
      ports_.core.voters().Find(node) == nullptr) {
    return InvalidRequest(fmt::format(
        "node {} has no Kafka listener; restart it with --kafka-listener HOST:PORT", node));
  }
  return absl::OkStatus();
}

void ClientRequests::ChangeQuorum(Now now, const QuorumCommand& command,
                                  const RequestContext& context, const std::string& actor,
                                  Done<QuorumReply> done) {
  if (const auto* add = std::get_if<v1::AddVoterRequest>(&command)) {
    const NodeId node(add->voter().node_id());
    absl::Status status = CheckKafkaVoter(node);
    const std::optional<Uuid> directory = Uuid::Parse(add->voter().directory_id());
    if (directory.has_value() && ports_.peers.exposed().contains({node, *directory}) &&
        HasCredentials(ports_.controller.latest()->tenants())) {
      status = ExposedControllerError(fmt::format("controller {}", node));
    }
    if (status.ok() && ports_.core.voters().Find(node) == nullptr) {
      status = ports_.promotions.CheckMayAdd(now.now, node, ports_.core, ports_.peers,
                                             ports_.applier.image()->kafka());
    }
    if (!status.ok()) {
      done(std::move(status));
      return;
    }
  }
  if (const std::string change = ToLogText(command); !change.empty()) {
    // Raft's voter records have no field for the caller, so the change goes to the audit log.
    done = [this, done = std::move(done),
            line = actor + " " + change](absl::StatusOr<QuorumReply> reply) {
      const bool is_unknown = GetErrorReason(reply.status()) == ErrorReason::OUTCOME_UNKNOWN;
      if (reply.ok() || is_unknown) {
        ports_.observer.OnAudited(line + (is_unknown ? " (outcome unknown)" : ""));
      }
      done(std::move(reply));
    };
  }
  if (auto event =
          ports_.quorum_changes.Begin(command, DeadlineOf(now, context), std::move(done))) {
    ports_.step_raft(now, *std::move(event));
  }
}

}  // namespace kvorum
