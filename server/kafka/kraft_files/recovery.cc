#include "server/kafka/kraft_files/recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "server/base/errors.h"
#include "server/kafka/properties/findings.h"
#include "server/kafka/view/log_view.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/restored_image.h"

namespace kvorum::kafka {
namespace {

// Sessions and the entries that depend on one are left out, as in a restore.
bool IsUnknownToBrokers(const v1::MetadataRecord& record) {
  return (record.has_entry() && !record.entry().has_owner() &&
          record.entry().session_id().empty()) ||
         record.access_control_entry().binding().resource_type() == v1::ACL_RESOURCE_TYPE_ENTRY ||
         record.has_topic_policy() || record.has_block() || record.has_lock_number() ||
         record.has_expiry_clock() || record.has_entry_limits();
}

void NoteThrottles(const KraftState& state, v1::KafkaImportReport& report) {
  for (const auto& [resource, configs] : state.configs) {
    for (const auto& [name, value] : configs) {
      if (name.find(".replication.throttled.") != std::string::npos && !value.empty()) {
        report.add_notes(fmt::format(
            "{} is set on {}. Delete it after the moves have finished.", ShownText(name),
            resource.second.empty() ? "all brokers" : ShownText(resource.second)));
      }
    }
  }
}

}  // namespace

void PreferNewerBackup(const backup::Backup& backup, KraftLog& log, v1::KafkaImportReport& report) {
  const OffsetAndEpoch end = backup.image->provenance().position();
  if (std::tie(end.epoch, end.offset) <= std::tie(log.end.epoch, log.end.offset)) {
    return;
  }
  // A restore jumps ahead, so its later backups have a higher position and older contents.
  const KafkaImage& kafka = backup.image->kafka();
  if (!kafka.is_enabled() || kafka.IsHeld(backup.head.end().generation()) ||
      kafka.cluster->offset() >= log.end.offset.value() ||
      JudgeBrokerLog(kafka, end, {BrokerId(-1), Uuid(), log.end}).kind != HistoryVerdict::kServe) {
    return AddObstacle(report, "The backup is from controllers that this broker never followed.",
                       "Use a backup of the lost controllers, or omit --backup.");
  }
  KraftLogReader reader(KraftLogReader::Depth::kRecords);
  if (const absl::Status status =
          reader.ReadSnapshot("the backup", end, ToKafkaSnapshot(backup.image));
      !status.ok()) {
    return AddObstacle(report, MessageOf(status) + ".", "Omit --backup.");
  }
  log = reader.Finish();
  MergeSpans(kafka.known_history().epochs(), log.epochs);
  for (v1::KafkaImportReport::Directory& directory : *report.mutable_directories()) {
    directory.set_is_chosen(false);
  }
  report.add_notes("The backup is newer than every copy, so all metadata comes from it.");
}

void SkipUnfetchedChanges(KraftState& state, v1::KafkaImportReport& report) {
  ProducerIdsRecord ids = state.producer_ids.value_or(ProducerIdsRecord{-1, -1, 0});
  bool is_exhausted =
      __builtin_add_overflow(ids.next_producer_id, kProducerIdsSkipped, &ids.next_producer_id);
  state.producer_ids = ids;
  for (auto& [id, topic] : state.topics) {
    for (auto& [index, partition] : topic.partitions) {
      for (int32_t* epoch : {&partition.leader_epoch, &partition.partition_epoch}) {
        is_exhausted = __builtin_add_overflow(*epoch, kEpochsSkipped, epoch) || is_exhausted;
      }
    }
  }
  if (is_exhausted) {
    AddObstacle(report, "Earlier restores have used up the epochs or the producer ids.",
                "Move the data to a new cluster.");
  }
  report.add_notes(
      "An ISR can still list a follower whose removal no broker had fetched. Its leader removes it "
      "again within replica.lag.time.max.ms. If that leader fails first, records can be lost.");
  NoteThrottles(state, report);
}

void AddControllerMetadata(const backup::Backup* backup, ImportBuilder& builder) {
  if (backup == nullptr) {
    return builder.report.add_notes(
        "Brokers do not have Kvorum's topic policies, entries, blocks and drains. They are lost "
        "unless you add --backup.");
  }
  const auto recovered = builder.Image();
  ImageCursor cursor(backup->image, Audience::kControllers);
  for (v1::MetadataRecord record; cursor.Next(record); record.Clear()) {
    const Broker* broker =
        recovered->brokers().Find(BrokerId(record.register_broker().broker_id()));
    if (record.register_broker().drained() && broker != nullptr) {
      *record.mutable_register_broker() = broker->ToRecord();
      record.mutable_register_broker()->set_drained(true);
      builder.Add(record);
    } else if (IsUnknownToBrokers(record)) {
      builder.Add(record);
    }
  }
  const int64_t age_ms = builder.log.last_append_time_ms - backup->head.last_append_time_ms();
  builder.report.add_notes(
      fmt::format("Topic policies, entries, blocks and drains come from the backup, which "
                  "is {} minutes older than the rest.",
                  std::max<int64_t>(age_ms, 0) / 60'000));
}

}  // namespace kvorum::kafka
