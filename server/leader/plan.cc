#include "server/leader/plan.h"

#include <algorithm>

#include "server/base/check.h"
#include "server/base/mutants.h"
#include "server/commands/kafka/batch_limit.h"
#include "server/metadata/metadata_delta.h"
#include "server/metadata/record_codec.h"

namespace kvorum::controller {
namespace {

// With steps of this size, the records of a failed broker stay in the CPU cache between planning
// and appending, and each step reuses the memory of the previous one.
constexpr size_t kChangesPerStep = 200;
constexpr Duration kIdleIntervalWithoutRoom = std::chrono::seconds(10);

}  // namespace

void Plan::Start(Now now, Epoch epoch, ImagePtr committed) {
  KVORUM_CHECK(!is_started(), "epoch {} activated while {} is active", epoch, epoch_);
  epoch_ = epoch;
  committed_end_ = committed->provenance().end_offset;
  committed_ = committed;
  latest_ = std::move(committed);
  planned_hashes_.clear();
  changes_.Reset(committed_end_);
  request_index_ =
      RequestIndex(latest_->requests(), static_cast<uint64_t>(now.now.time_since_epoch().count()));
  next_idle_record_ = max_idle_interval_ > Duration::zero() ? now.now + max_idle_interval_ : kNever;
}

void Plan::Stop() {
  latest_.reset();
  committed_.reset();
  request_index_ = {};
  planned_hashes_.clear();
  next_idle_record_ = kNever;
}

void Plan::AppendRecords(Now now, std::vector<v1::MetadataRecord> records, bool is_atomic) {
  // The command has already checked an atomic result against the limit of the metadata level.
  bool fits =
      CheckFitsOneBatch(records, is_atomic ? kMaxRecordsOfNewTopics : kMaxRecordsPerBatch).ok();
  KVORUM_MUTANT(R24, fits = true);
  KVORUM_MUTANT(R29, if (fits) AppendBatch(now, records));
  if (fits) {
    AppendBatch(now, std::move(records));
    return;
  }
  KVORUM_CHECK(!is_atomic, "an atomic result of {} records does not fit one batch", records.size());
  for (std::vector<v1::MetadataRecord>& batch : SplitIntoBatches(std::move(records))) {
    AppendBatch(now, std::move(batch));
  }
}

void Plan::AppendIfAny(Now now, std::vector<v1::MetadataRecord> records) {
  if (!records.empty()) {
    AppendRecords(now, std::move(records), /*is_atomic=*/false);
  }
}

void Plan::AppendBatch(Now now, std::vector<v1::MetadataRecord> records) {
  OpenBatch batch;
  if (const size_t bytes = KafkaBatchBytes(*latest_, records); bytes <= kMaxKafkaBatchBytes) {
    Extend(now, std::move(records), batch, bytes);
    return Append(now, std::move(batch));
  }
  // The partition changes of a result that is not atomic can be too large for Kafka brokers. The
  // records that follow them stay together.
  const auto rest = std::find_if(records.rbegin(), records.rend(), [](const auto& record) {
                      return record.has_partition_change();
                    }).base();
  for (auto at = records.begin(); at != rest; ++at) {
    Extend(now, {std::move(*at)}, batch);
  }
  records.erase(records.begin(), rest);
  if (!records.empty()) {
    Extend(now, std::move(records), batch);
  }
  Append(now, std::move(batch));
}

void Plan::AppendSteps(Now now, const DecideStep& decide) {
  AppendSomeSteps(now, decide, PartitionKey(), SIZE_MAX);
}

std::optional<PartitionKey> Plan::AppendSomeSteps(Now now, const DecideStep& decide,
                                                  const PartitionKey& from, size_t max_records) {
  OpenBatch batch;
  SweepStep step{.next = from};
  for (size_t appended = 0; !step.is_done && appended < max_records;) {
    step = decide(*latest_, step.next, kChangesPerStep);
    appended += step.records.size();
    if (!CheckFitsOneBatch(step.records).ok()) {
      Append(now, std::exchange(batch, {}));
      AppendRecords(now, std::move(step.records), /*is_atomic=*/false);
    } else if (!step.records.empty()) {
      Extend(now, std::move(step.records), batch);
    }
  }
  Append(now, std::move(batch));
  return step.is_done ? std::nullopt : std::optional(step.next);
}

void Plan::Extend(Now now, std::vector<v1::MetadataRecord> records, OpenBatch& batch,
                  std::optional<size_t> known_kafka_bytes) {
  if (has_ended()) {
    return;
  }
  std::string payload = EncodeRecords(records);
  const size_t kafka_bytes =
      known_kafka_bytes.has_value() ? *known_kafka_bytes : KafkaBatchBytes(*latest_, records);
  if (batch.count + records.size() > kMaxRecordsPerBatch ||
      batch.kafka_bytes + kafka_bytes > kMaxKafkaBatchBytes ||
      batch.payload.size() + payload.size() > kMaxBatchBytes) {
    Append(now, std::exchange(batch, {}));
  }
  Offset offset = log_.log_end_offset() + static_cast<int64_t>(batch.count);
  const absl::Status allowed = CheckLevelAllows(records, latest_->features().metadata_level());
  KVORUM_CHECK(allowed.ok(), "records at {}: {}", offset, allowed.ToString());
  batch.count += records.size();
  batch.kafka_bytes += kafka_bytes;
  batch.payload = batch.payload.empty() ? std::move(payload) : std::move(batch.payload) + payload;
  for (size_t i = 0; i < records.size(); ++i) {
    changes_.Note(records[i], offset + static_cast<int64_t>(i), *latest_);
  }
  request_index_.BeforeReplay(records, latest_->requests());
  // Release the image before the replay, so that its unshared nodes are updated in place.
  MetadataDelta delta(*std::exchange(latest_, nullptr));
  for (const v1::MetadataRecord& record : records) {
    delta.Replay(record, offset);
    ++offset;
  }
  latest_ = delta.Apply(Provenance{offset, epoch_, now.wall_ms});
  request_index_.AfterReplay(latest_->requests());
}

void Plan::Append(Now now, OpenBatch batch) {
  if (batch.count == 0) {
    return;
  }
  const Offset base = log_.log_end_offset();
  const Offset end = base + static_cast<int64_t>(batch.count);
  // Store the hash first, because the records may commit as soon as they are appended.
  planned_hashes_.emplace_back(end, latest_->StateHash());
  log_.Append(now, epoch_, static_cast<int32_t>(batch.count),
              std::make_shared<const std::string>(std::move(batch.payload)));
  KVORUM_CHECK(log_.log_end_offset() == end, "appended {} records at {}, log ends at {}",
               batch.count, base, log_.log_end_offset());
  ScheduleIdleRecord(now);
}

void Plan::ScheduleIdleRecord(Now now) {
  if (next_idle_record_ == kNever) {
    return;
  }
  next_idle_record_ =
      now.now + (log_.CheckGrowth().ok()
                     ? max_idle_interval_
                     : std::max<Duration>(max_idle_interval_, kIdleIntervalWithoutRoom));
}

void Plan::OnCommitted(ImagePtr committed) {
  committed_ = std::move(committed);
  committed_end_ = committed_->provenance().end_offset;
  while (!planned_hashes_.empty() && planned_hashes_.front().first <= committed_end_) {
    const auto [offset, hash] = planned_hashes_.front();
    planned_hashes_.pop_front();
    KVORUM_CHECK(offset != committed_end_ || hash == committed_->StateHash(),
                 "the image at {} was planned with hash {:016x} and is {:016x}", offset, hash,
                 committed_->StateHash());
  }
}

}  // namespace kvorum::controller
