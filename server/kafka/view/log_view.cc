#include "server/kafka/view/log_view.h"

#include <cstdint>

#include "server/base/check.h"
#include "server/kafka/view/records.h"
#include "server/kafka/wire/metadata_records.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/kafka_features.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/translation_hints.h"

namespace kvorum::kafka {
namespace {

constexpr size_t kSnapshotBatchBytes = size_t{256} << 10;
constexpr size_t kUsualPartitionBytes = 140;
constexpr int16_t kKraftVersion = 1;

}  // namespace

std::string ToKafkaBatch(const publish::CommittedUpdate& update) {
  BatchBuilder batch;
  const int64_t count = update.to - update.from;
  if (update.payload == nullptr) {
    while (batch.count() < count) {
      batch.Add(NoOpRecord());  // brokers learn the leader from the Fetch response
    }
  } else {
    const absl::Status status = VisitRecords(*update.payload, [&batch](v1::MetadataRecord& record) {
      if (!AddKafkaRecord(record, batch)) {
        batch.Add(NoOpRecord());
      }
    });
    KVORUM_CHECK(status.ok(), "committed batch at {}: {}", update.from, status.ToString());
  }
  KVORUM_CHECK(batch.count() == count, "the batch at {} has {} records and became {}", update.from,
               count, batch.count());
  std::string bytes;
  batch.Finish(update.from.value(), update.epoch.value(), update.append_time_ms, bytes);
  return bytes;
}

std::string ToKafkaSnapshot(std::shared_ptr<const MetadataImage> image) {
  const Provenance provenance = image->provenance();
  std::string bytes;
  bytes.reserve(image->topics().partition_count * kUsualPartitionBytes);
  BatchBuilder batch;
  int64_t offset = 0;
  const auto finish_batch = [&] {
    if (const int32_t count = batch.count(); count > 0) {
      batch.Finish(offset, provenance.last_epoch.value(), provenance.append_time_ms, bytes);
      offset += count;
    }
  };
  v1::MetadataRecord record;
  batch.Add(SnapshotHeaderRecord{.last_log_timestamp_ms = provenance.append_time_ms});
  if (image->kafka().quorum != nullptr) {
    *record.mutable_kafka_quorum() = *image->kafka().quorum;
    batch.Add(KraftVersionRecord{.kraft_version = kKraftVersion});
    AddKafkaRecord(record, batch);
  }
  finish_batch();

  // A broker needs metadata.version before any other record.
  record.mutable_feature_level()->set_name(kKafkaVersionFeature);
  record.mutable_feature_level()->set_level(image->features().LevelOf(kKafkaVersionFeature));
  AddKafkaRecord(record, batch);
  const BrokersImage brokers = image->brokers();
  ImageCursor cursor(std::move(image), Audience::kSubscribers);
  for (record.Clear(); cursor.Next(record); record.Clear()) {
    if (record.has_partition()) {
      SetOnlyDirectories(brokers, *record.mutable_partition());
    }
    if (record.feature_level().name() != kKafkaVersionFeature) {
      AddKafkaRecord(record, batch);
    }
    if (batch.size_bytes() >= kSnapshotBatchBytes) {
      finish_batch();
    }
  }
  finish_batch();

  batch.Add(SnapshotFooterRecord());
  finish_batch();
  return bytes;
}

}  // namespace kvorum::kafka
