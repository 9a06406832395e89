#include "server/kafka/migration/export.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/kafka/migration/move_rules.h"
#include "server/kafka/view/log_view.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/kafka/kafka_features.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum::kafka {
namespace {

absl::Status CheckKraftController(const MetadataImage& image, const v1::KafkaVoter& controller) {
  const int32_t id = controller.node_id();
  if (image.brokers().Find(BrokerId(id)) != nullptr) {
    return InvalidRequest(fmt::format("controller {} has the id of a broker; choose another", id));
  }
  const v1::KafkaVoter* known = image.kafka().FindVoter(id);
  if (known != nullptr &&
      (!IsSameWord(known->host(), controller.host()) || known->port() != controller.port())) {
    return InvalidRequest(
        fmt::format("brokers know controller {} at {}:{} and keep their connections by id; give "
                    "the KRaft controller that address, or a new id",
                    id, known->host(), known->port()));
  }
  return absl::OkStatus();
}

Partition ToKraftPartition(Partition partition, bool has_elr, const BrokersImage& brokers) {
  // KRaft would wait forever for such a replica to join the ISR.
  partition.adding = Without(partition.adding, partition.removing);
  if (!has_elr) {
    // Without the feature, KRaft elects only from the ISR, and keeps its last member there.
    if (partition.isr.empty() && !partition.elr.empty()) {
      const bool prefers_last = Contains(partition.elr, partition.last_known_leader);
      partition.isr = {prefers_last ? partition.last_known_leader : partition.elr.front()};
    } else if (partition.isr.empty() && partition.last_known_leader != kNoLeader) {
      partition.isr = {partition.last_known_leader};
    }
    partition.elr.clear();
    partition.last_known_leader = kNoLeader;
  }
  // Otherwise every broker with one directory would assign all its replicas again.
  partition.directories.resize(partition.replicas.size());
  for (size_t i = 0; i < partition.replicas.size(); ++i) {
    const Broker* broker = brokers.Find(partition.replicas[i]);
    if (partition.directories[i].is_zero() && broker != nullptr && broker->log_dirs.size() == 1) {
      partition.directories[i] = broker->log_dirs.front();
    }
  }
  return partition;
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

}  // namespace

absl::StatusOr<ExportedSnapshot> ExportToKraft(const std::shared_ptr<const MetadataImage>& image,
                                               const std::vector<v1::KafkaVoter>& controllers) {
  v1::MetadataRecord quorum;
  quorum.mutable_kafka_quorum()->set_listener_name(image->kafka().cluster->listener_name());
  for (const v1::KafkaVoter& controller : controllers) {
    KVORUM_RETURN_IF_ERROR(CheckKraftController(*image, controller));
    *quorum.mutable_kafka_quorum()->add_voters() = controller;
  }
  KVORUM_ASSIGN_OR_RETURN(const Provenance provenance, JumpAhead(image->provenance()));
  const Offset last = provenance.end_offset - 1;
  const bool has_elr = image->features().LevelOf(kKafkaElrFeature) > 0;
  MetadataDelta delta(*MetadataImage::Empty());
  ImageCursor cursor(image, Audience::kControllers);
  for (v1::MetadataRecord record; cursor.Next(record); record.Clear()) {
    if (record.has_partition()) {
      v1::PartitionRecord& partition = *record.mutable_partition();
      const Topic& topic = *image->topics().Find(Uuid::FromBytes(partition.topic_id()).value());
      partition = ToKraftPartition(ToPartition(partition), has_elr, image->brokers())
                      .ToRecord(topic.id, partition.partition_index());
      RaiseCoordinatorEpochs(*topic.name, partition);
    }
    if (!record.has_kafka_quorum()) {
      delta.Replay(record, last);
    }
  }
  if (!controllers.empty()) {
    delta.Replay(quorum, last);
  }
  return ExportedSnapshot{.id = provenance.position(),
                          .bytes = ToKafkaSnapshot(delta.Apply(provenance)),
                          .notes = DescribeLeftBehind(*image)};
}

}  // namespace kvorum::kafka
