#include "server/backup/backup.h"

#include <fmt/format.h>

#include <utility>

#include "absl/strings/escaping.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/metadata/kafka_features.h"
#include "server/metadata/metadata_level.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/restored_image.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::backup {

v1::BackupSummary Summarize(const Backup& backup) {
  const MetadataImage& image = *backup.image;
  v1::BackupSummary summary;
  *summary.mutable_head() = backup.head;
  summary.set_state_hash(fmt::format("{:016x}", backup.head.state_hash()));
  summary.set_digest(absl::BytesToHexString(backup.digest));
  summary.set_size_bytes(backup.size_bytes);
  const auto count = [](size_t size) { return static_cast<int64_t>(size); };
  summary.set_topics(count(image.topics().by_id.size()));
  summary.set_partitions(count(image.topics().partition_count));
  summary.set_brokers(count(image.brokers().brokers.size()));
  summary.set_entries(count(image.entries().entries.size()));
  summary.set_configs(count(image.configs().configs.size()));
  summary.set_quotas(count(image.quotas().quotas.size()));
  summary.set_acls(count(image.acls().by_id.size()));
  summary.set_credentials(count(image.credentials().credentials.size()));
  summary.set_tenants(count(image.tenants().by_name.size()));
  for (const auto& [name, id] : image.tenants().by_name) {
    summary.set_tenant_keys(summary.tenant_keys() +
                            count(image.tenants().Find(id)->keyspace.keys().size()));
  }
  if (image.kafka().is_enabled()) {
    summary.set_kafka_release(
        std::string(KafkaReleaseOf(image.features().LevelOf(kKafkaVersionFeature))));
    return summary;  // the restored state depends on the time of the restore
  }
  const auto restored = RestoredImage(backup.image, RestoredBrokers::kMayServe);
  summary.set_restored_state_hash(restored.ok() ? fmt::format("{:016x}", (*restored)->StateHash())
                                                : std::string());
  return summary;
}

absl::StatusOr<v1::BackupHead> ReadHead(std::string_view first_part) {
  v1::BackupHead head;
  if (!head.ParseFromArray(first_part.data(), static_cast<int>(first_part.size())) ||
      head.cluster_id().empty() || head.end().offset() < 0 || head.end().epoch() < 0) {
    return InvalidRequest("the backup has no valid header; use another backup");
  }
  if (!LevelRange{.min = kFirstLevel}.Contains(head.metadata_level())) {
    return MakeError(ErrorReason::UNSUPPORTED_VERSION,
                     fmt::format("the backup is at {} {}, but this release supports {} to {}; use "
                                 "the release that created it, or a newer one",
                                 kMetadataVersionFeature, head.metadata_level(),
                                 int32_t{kFirstLevel}, kMaxMetadataLevel));
  }
  return head;
}

absl::Status BackupLoader::AddPart(std::string_view part) {
  if (!head_.has_value()) {
    KVORUM_ASSIGN_OR_RETURN(head_, ReadHead(part));
    return absl::OkStatus();
  }
  const Offset last(head_->end().offset() - 1);
  const absl::Status status =
      VisitRecords(part, [this, last](v1::MetadataRecord& record) { delta_.Replay(record, last); });
  return status.ok() || GetErrorReason(status) == ErrorReason::UNSUPPORTED_VERSION
             ? status
             : InvalidRequest(
                   fmt::format("the backup contains invalid records: {}", MessageOf(status)));
}

absl::Status BackupLoader::Add(std::string_view bytes) {
  return reader_.Add(bytes, [this](std::string_view part) { return AddPart(part); });
}

absl::StatusOr<Backup> BackupLoader::Finish() {
  KVORUM_RETURN_IF_ERROR(reader_.Finish());
  if (!head_.has_value()) {
    return InvalidRequest("the backup has no header; use another backup");
  }
  Backup backup{.head = *std::move(head_),
                .digest = reader_.digest(),
                .size_bytes = reader_.size_bytes(),
                .image = nullptr};
  const v1::Position& end = backup.head.end();
  backup.image =
      delta_.Apply({Offset(end.offset()), Epoch(end.epoch()), backup.head.last_append_time_ms()});
  if (const uint64_t hash = backup.image->StateHash(); hash != backup.head.state_hash()) {
    return InvalidRequest(fmt::format(
        "the backup replays to state hash {:016x}, but its header has {:016x}; use another backup",
        hash, backup.head.state_hash()));
  }
  return backup;
}

}  // namespace kvorum::backup
