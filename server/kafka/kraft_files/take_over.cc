#include "server/kafka/kraft_files/take_over.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "client/common/text/value_parser.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/config/listeners.h"
#include "server/kafka/kraft_files/move_rules.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum::kafka {

absl::Status CheckTakeOver(const v1::KraftSource& source, const ServerConfig& config) {
  const int64_t id = config.node_id.value_or(-1);
  const auto refuse = [id](const std::string& why) {
    return InvalidRequest(fmt::format("controller {} cannot take over: {}", id, why));
  };
  const std::optional<HostPort> address = KafkaEndpoint(config);
  if (!address.has_value()) {
    return refuse("it has no Kafka listener; restart it with --kafka-listener HOST:PORT");
  }
  if (std::count(source.broker_ids().begin(), source.broker_ids().end(), id) > 0) {
    return refuse("a broker has its id; restart it with another --node-id and a new directory");
  }
  for (const v1::KraftSource::Controller& known : source.controllers()) {
    if (known.node_id() == id &&
        (!IsSameWord(known.host(), address->host) || known.port() != address->port)) {
      return refuse(fmt::format(
          "it advertises {}, but brokers know this id at {}:{} and keep their connections by id; "
          "set --kafka-advertised to that address, or use a new --node-id",
          address->ToString(), known.host(), known.port()));
    }
  }
  if (!source.is_recovery() && source.uses_tls() != config.security.has_tls()) {
    return refuse(source.uses_tls()
                      ? "the brokers connect with TLS; restart it with --tls-directory"
                      : "it has TLS, but the brokers connect without it; roll them onto an SSL "
                        "controller listener first, or restart it without --tls-directory");
  }
  if (source.uses_authorization() && config.security.authorization != AuthorizationMode::kOn) {
    return refuse(
        "KRaft had an authorizer, and without one any client could delete topics; restart it with "
        "--authorization=on");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<const MetadataImage>> TakenOverImage(const MetadataImage& imported,
                                                                    uint64_t generation) {
  v1::FirstState first;
  KVORUM_ASSIGN_OR_RETURN(const Epoch epoch,
                          FirstEpochAfter(imported.provenance().last_epoch,
                                          imported.kafka().known_history().is_recovered()));
  first.set_epoch(epoch.value());
  first.set_generation(generation);
  first.mutable_source()->set_offset(imported.provenance().end_offset.value());
  first.mutable_source()->set_epoch(imported.provenance().last_epoch.value());
  return TakenOverImage(imported, first);
}

absl::StatusOr<std::shared_ptr<const MetadataImage>> TakenOverImage(const MetadataImage& imported,
                                                                    const v1::FirstState& first) {
  if (!imported.kafka().is_enabled()) {
    return InvalidRequest("the backup does not hold a Kafka cluster");
  }
  // Two take-overs from one file must not share offsets. A broker that followed the first would
  // otherwise mistake the second's log for its own.
  const auto spread = static_cast<int64_t>(Hash64("take-over", first.generation()) %
                                           static_cast<uint64_t>(kOffsetsSkipped));
  KVORUM_ASSIGN_OR_RETURN(Provenance provenance, JumpAhead(imported.provenance(), spread));
  provenance.last_epoch = Epoch(first.epoch());
  const Offset last = provenance.end_offset - 1;
  v1::MetadataRecord record;
  v1::KafkaClusterRecord& cluster = *record.mutable_kafka_cluster();
  cluster.set_generation(first.generation());
  cluster.set_offset(last.value());
  cluster.set_listener_name(imported.kafka().cluster->listener_name());
  cluster.set_kraft_end_offset(first.source().offset());
  cluster.set_kraft_last_epoch(first.source().epoch());
  *cluster.mutable_kraft_voters() = first.voters();
  if (first.source().offset() == 0) {
    cluster.set_epoch(first.epoch());  // refuses the brokers of a lost cluster with the same id
  }
  MetadataDelta delta(imported);
  delta.Replay(record, last);
  return delta.Apply(provenance);
}

}  // namespace kvorum::kafka
