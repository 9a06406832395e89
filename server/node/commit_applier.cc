#include "server/node/commit_applier.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/commands/tenants/tenant_outcome.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/metadata_delta.h"
#include "server/metadata/record_parser.h"
#include "server/node/ports.h"

namespace kvorum {

bool CommitApplier::Replay(const RecordBatch& batch, RecordParser& parser, MetadataDelta& delta) {
  Offset offset = batch.base_offset;
  bool is_of_tenant = false;
  const absl::Status status = parser.Visit(*batch.payload, [&](v1::MetadataRecord& record) {
    delta.Replay(record, offset);
    ++offset;
    is_of_tenant = is_of_tenant || TraitsOf(record.record_case()).is_of_tenant;
    if (record.has_tenant_revision()) {
      const TenantId writer(record.tenant_revision().tenant_id());
      writer_changes_ += last_writer_ != kNoTenant && last_writer_ != writer ? 1 : 0;
      last_writer_ = writer;
    }
    if (const v1::TenantOutcome* outcome = FindTenantOutcome(record);
        is_of_tenant && outcome != nullptr && outcome->process() == process_) {
      outcomes_.push_back(*outcome);
    }
  });
  if (GetErrorReason(status) == ErrorReason::UNSUPPORTED_VERSION) {
    StopAtUnsupportedRecord(
        fmt::format("committed batch at {}: {}", batch.base_offset, status.ToString()));
  }
  KVORUM_CHECK(status.ok(), "committed batch at {}: {}", batch.base_offset, status.ToString());
  KVORUM_CHECK(offset == batch.end_offset(), "committed batch at {} says {} records and holds {}",
               batch.base_offset, batch.record_count, offset - batch.base_offset);
  return is_of_tenant;
}

void CommitApplier::ResetTo(std::shared_ptr<const MetadataImage> image, uint64_t chain_hash) {
  image_ = std::move(image);
  chain_hash_ = chain_hash;
  applied_bytes_ += int64_t{1} << 40;  // more than any image has
  feed_.OnImage(image_);
}

bool CommitApplier::Apply(const std::vector<RecordBatch>& batches, const MetadataImage* planned) {
  if (batches.empty()) {
    return true;
  }
  Provenance provenance = image_->provenance();
  // Let go of first: what nobody else holds is changed in place instead of copied.
  MetadataDelta delta(*std::exchange(image_, nullptr), planned);
  RecordParser parser;
  constexpr int64_t kTenantChangesPerTurn = 1'000;
  const int64_t pause_at = delta.tenant_changes() + kTenantChangesPerTurn;
  for (const RecordBatch& batch : batches) {
    KVORUM_CHECK(batch.base_offset == provenance.end_offset, "batch at {} after {}",
                 batch.base_offset, provenance.end_offset);
    bool is_metadata = !batch.is_control;
    KVORUM_MUTANT(R12, is_metadata &= batches.size() == 1 || &batch != &batches.back());
    KVORUM_MUTANT(R47, is_metadata &= batch.chain_hash % 64 != 0);
    // A tenant's batch has no public record, and the publish loop would only keep its bytes.
    const bool is_of_tenant = is_metadata && Replay(batch, parser, delta);
    chain_hash_ = batch.chain_hash;
    applied_bytes_ += is_of_tenant ? 0 : static_cast<int64_t>(batch.encoded_size());
    provenance = {batch.end_offset(), batch.epoch, batch.append_time_ms};
    feed_.OnCommit({batch.base_offset, batch.end_offset(), batch.epoch,
                    batch.is_control || is_of_tenant ? nullptr : batch.payload,
                    batch.append_time_ms});
    if (delta.tenant_changes() >= pause_at) {
      break;
    }
  }
  const bool has_paused = delta.tenant_changes() >= pause_at;
  image_ = delta.Apply(provenance);
  feed_.OnImage(image_);
  return !has_paused;
}

}  // namespace kvorum
