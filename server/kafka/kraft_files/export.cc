#include "server/kafka/kraft_files/export.h"

#include <string_view>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/balance/throttles.h"
#include "server/commands/kafka/kafka_commands.h"
#include "server/kafka/kraft_files/move_rules.h"
#include "server/kafka/view/log_view.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/kafka_features.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum::kafka {
namespace {

Partition ToKraftPartition(Partition partition, bool has_elr) {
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
  return partition;
}

}  // namespace

absl::StatusOr<ExportedSnapshot> ExportToKraft(const std::shared_ptr<const MetadataImage>& image,
                                               const std::vector<v1::KafkaVoter>& controllers) {
  KVORUM_RETURN_IF_ERROR(CheckNoThrottles(*image));
  v1::MetadataRecord quorum;
  quorum.mutable_kafka_quorum()->set_listener_name(image->kafka().cluster->listener_name());
  for (const v1::KafkaVoter& controller : controllers) {
    KVORUM_RETURN_IF_ERROR(CheckKraftController(*image, controller));
    *quorum.mutable_kafka_quorum()->add_voters() = controller;
  }
  Provenance end = image->provenance();
  // The logs of the controllers can differ after the final record, but their snapshots must not.
  if (const v1::KafkaClusterRecord& cluster = *image->kafka().cluster; cluster.final_offset() > 0) {
    end.end_offset = Offset(cluster.final_offset());
    end.last_epoch = Epoch(cluster.final_epoch());
  }
  KVORUM_ASSIGN_OR_RETURN(const Provenance provenance, JumpAhead(end));
  const Offset last = provenance.end_offset - 1;
  const bool has_elr = image->features().LevelOf(kKafkaElrFeature) > 0;
  MetadataDelta delta(*MetadataImage::Empty());
  ImageCursor cursor(image, Audience::kControllers);
  for (v1::MetadataRecord record; cursor.Next(record); record.Clear()) {
    if (record.has_partition()) {
      v1::PartitionRecord& partition = *record.mutable_partition();
      const Topic& topic = *image->topics().Find(Uuid::FromBytes(partition.topic_id()).value());
      partition = ToKraftPartition(ToPartition(partition), has_elr)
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
