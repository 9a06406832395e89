#include "server/kafka/kraft_files/kraft_log.h"

#include <fmt/format.h>

#include <variant>

#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"

namespace kvorum::kafka {
namespace {

// Leaves room for the jumps of later moves, and keeps all sums within 64 bits.
constexpr int64_t kMaxKraftOffset = int64_t{1} << 62;

// Returns true if `rest`, which does not begin with a valid batch, is what an interrupted append
// leaves: zeros, or the beginning of a batch. A damaged length field looks like the latter, but
// then the checksum matches or a valid batch follows.
bool IsTornTail(std::string_view rest, const absl::Status& status) {
  if (rest.find_first_not_of('\0') == std::string_view::npos) {
    return true;
  }
  if (!absl::IsOutOfRange(status) || HasBatchChecksum(rest)) {
    return false;
  }
  for (size_t at = 1; at < rest.size(); ++at) {
    if (ReadBatch(rest.substr(at)).ok()) {
      return false;
    }
  }
  return true;
}

template <typename Record>
bool BeginsWith(const BatchView& batch) {
  const absl::StatusOr<std::vector<RecordView>> records = ReadRecords(batch);
  if (!batch.is_control || !records.ok()) {
    return false;
  }
  const absl::StatusOr<KraftRecord> first = DecodeKraftRecord(records->front(), true);
  return first.ok() && std::holds_alternative<Record>(*first);
}

}  // namespace

std::string KraftLogReader::TextOf(const Place& place) const {
  return fmt::format("{}, byte {}, offset {}", files_[place.file], place.byte, place.offset);
}

absl::Status KraftLogReader::Locate(const Place& place, const absl::Status& status) const {
  if (status.ok()) {
    return status;
  }
  const std::string message = fmt::format("{}: {}", TextOf(place), MessageOf(status));
  return absl::IsUnimplemented(status) ? absl::UnimplementedError(message)
                                       : absl::DataLossError(message);
}

absl::Status KraftLogReader::Damage(const Place& place, const std::string& what) const {
  return Locate(place, absl::DataLossError(what));
}

absl::Status KraftLogReader::ReadSnapshot(const std::string& file, OffsetAndEpoch id,
                                          std::string_view bytes) {
  files_.push_back(file);
  Place place{.file = files_.size() - 1};
  if (id.offset.value() > kMaxKraftOffset) {
    return Damage(place, "the offset in the file's name is too large");
  }
  for (bool is_complete = false; !is_complete;) {
    if (place.byte == bytes.size()) {
      return Damage(place, "the snapshot ends without its footer");
    }
    const absl::StatusOr<BatchView> batch = ReadBatch(bytes.substr(place.byte));
    KVORUM_RETURN_IF_ERROR(Locate(place, batch.status()));
    if (batch->base_offset != place.offset ||
        (place.byte == 0 && !BeginsWith<SnapshotHeaderRecord>(*batch))) {
      return Damage(place, "a batch of the snapshot is missing");
    }
    // The data in the snapshot at offset 0 is only a proposal, which the first leader appends.
    KVORUM_RETURN_IF_ERROR(batch->is_control || id.offset > Offset(0)
                               ? Replay(place, *batch, place.offset)
                               : ReplayProposal(place, *batch));
    is_complete = batch->is_control && BeginsWith<SnapshotFooterRecord>(*batch);
    log_.last_append_time_ms = batch->timestamp_ms;
    place.byte += batch->size_bytes;
    place.offset += batch->count;
  }
  if (place.byte != bytes.size()) {
    return Damage(place, "bytes follow the snapshot's footer");
  }
  log_.end = id;
  return absl::OkStatus();
}

absl::Status KraftLogReader::ReadSegment(const std::string& file, int64_t base_offset,
                                         std::string_view bytes, bool is_last) {
  return ReadSegment(
      file, base_offset, [bytes](size_t position) { return bytes.substr(position, kWindowBytes); },
      is_last);
}

absl::Status KraftLogReader::SkipTornTail(const Place& place, const ReadWindow& read,
                                          const absl::Status& fault) {
  size_t size = 0;
  for (bool has_more = true; has_more;) {
    KVORUM_ASSIGN_OR_RETURN(const std::string_view part, read(place.byte + size));
    has_more = part.size() == kWindowBytes;
    // Only zeros can be longer than a window.
    if (!IsTornTail(part, size == 0 && !has_more ? fault : absl::DataLossError(""))) {
      return Locate(place, fault);
    }
    size += part.size();
  }
  log_.notes.push_back(fmt::format(
      "{}: the last {} bytes are a partly written batch and are left out.", TextOf(place), size));
  return absl::OkStatus();
}

absl::Status KraftLogReader::ReadSegment(const std::string& file, int64_t base_offset,
                                         const ReadWindow& read, bool is_last) {
  files_.push_back(file);
  Place place{.file = files_.size() - 1, .offset = base_offset};
  if (base_offset > kMaxKraftOffset || (base_offset > log_.end.offset.value() && !is_superseded_)) {
    return Damage(place, fmt::format("the records from offset {} up to this segment are missing",
                                     log_.end.offset));
  }
  std::string_view rest;
  for (bool has_more = true;;) {
    if (has_more && rest.size() < kWindowBytes / 2) {
      KVORUM_ASSIGN_OR_RETURN(rest, read(place.byte));
      has_more = rest.size() == kWindowBytes;
    }
    if (rest.empty()) {
      return absl::OkStatus();
    }
    const absl::StatusOr<BatchView> batch = ReadBatch(rest);
    if (!batch.ok()) {
      return is_last ? SkipTornTail(place, read, batch.status()) : Locate(place, batch.status());
    }
    if (batch->base_offset != place.offset) {
      return Damage(place, fmt::format("the batch claims offset {}", batch->base_offset));
    }
    KVORUM_RETURN_IF_ERROR(AddLogBatch(place, *batch));
    ExtendEpochs(batch->epoch, batch->base_offset, batch->base_offset + batch->count);
    if (depth_ == Depth::kHashes) {
      log_.batch_hashes.push_back(Hash64(rest.substr(0, batch->size_bytes), 0));
    }
    place.byte += batch->size_bytes;
    place.offset += batch->count;
    rest.remove_prefix(batch->size_bytes);
  }
}

void KraftLogReader::ExtendEpochs(int32_t epoch, int64_t start, int64_t end) {
  if (log_.epochs.empty() || log_.epochs.rbegin()->epoch() != epoch) {
    log_.epochs.Add()->set_epoch(epoch);
    log_.epochs.rbegin()->set_start_offset(start);
  }
  log_.epochs.rbegin()->set_end_offset(end);
}

void KraftLogReader::AnchorEpochs() {
  if (!has_log_batches_ && log_.end.offset > Offset(0) &&
      !ContainsPosition(log_.epochs, log_.end)) {
    log_.epochs.Clear();
    log_.batch_hashes.clear();
    ExtendEpochs(log_.end.epoch.value(), log_.end.offset.value(), log_.end.offset.value());
  }
}

absl::Status KraftLogReader::AddLogBatch(const Place& place, const BatchView& batch) {
  const OffsetAndEpoch end{Offset(batch.base_offset + batch.count), Epoch(batch.epoch)};
  if (!has_log_batches_ && end.offset <= log_.end.offset) {
    return absl::OkStatus();  // the snapshot holds it
  }
  // A follower that stops right after downloading a snapshot still has its diverged log.
  if (!has_log_batches_ && end.epoch < log_.end.epoch) {
    if (!std::exchange(is_superseded_, true)) {
      log_.notes.push_back(TextOf(place) +
                           ": the log from here on is older than the snapshot and is left out.");
    }
    return absl::OkStatus();
  }
  if (is_superseded_ || end.epoch < log_.end.epoch ||
      (has_log_batches_ && batch.base_offset != log_.end.offset.value())) {
    return Damage(place, fmt::format("a batch of epoch {} cannot follow offset {} of epoch {}",
                                     end.epoch, log_.end.offset - 1, log_.end.epoch));
  }
  KVORUM_RETURN_IF_ERROR(Replay(place, batch, log_.end.offset.value()));
  AnchorEpochs();
  has_log_batches_ = true;
  log_.end = end;
  log_.last_append_time_ms = batch.timestamp_ms;
  return absl::OkStatus();
}

absl::Status KraftLogReader::Replay(Place place, const BatchView& batch, int64_t first) {
  if (depth_ != Depth::kRecords) {
    return absl::OkStatus();
  }
  const absl::StatusOr<std::vector<RecordView>> records = ReadRecords(batch);
  KVORUM_RETURN_IF_ERROR(Locate(place, records.status()));
  for (const RecordView& view : *records) {
    absl::StatusOr<KraftRecord> record = DecodeKraftRecord(view, batch.is_control);
    KVORUM_RETURN_IF_ERROR(Locate(place, record.status()));
    if (place.offset >= first) {
      // Control records are never part of a transaction.
      KVORUM_RETURN_IF_ERROR(batch.is_control ? Locate(place, log_.state.Apply(*std::move(record)))
                                              : ReplayData(place, *std::move(record)));
    }
    ++place.offset;
  }
  return absl::OkStatus();
}

absl::Status KraftLogReader::ReplayProposal(const Place& place, const BatchView& batch) {
  std::swap(log_.state, log_.proposal);
  absl::Status status = Replay(place, batch, place.offset);
  std::swap(log_.state, log_.proposal);
  if (absl::IsUnimplemented(status)) {  // only the founding of a cluster needs the proposal
    log_.proposal_status.Update(status);
    return absl::OkStatus();
  }
  return status;
}

absl::Status KraftLogReader::ReplayData(const Place& place, KraftRecord record) {
  const bool is_begin = std::holds_alternative<BeginTransactionRecord>(record);
  if (!transaction_.has_value()) {
    if (!is_begin) {
      return Locate(place, log_.state.Apply(std::move(record)));
    }
    transaction_ = Transaction{.begin = place, .records = {}};
  } else if (is_begin) {
    return Damage(place, "a transaction begins inside another one");
  } else if (std::holds_alternative<AbortTransactionRecord>(record)) {
    DropTransaction("was aborted");
  } else if (std::holds_alternative<EndTransactionRecord>(record)) {
    for (auto& [its_place, held] : transaction_->records) {
      KVORUM_RETURN_IF_ERROR(Locate(its_place, log_.state.Apply(std::move(held))));
    }
    transaction_.reset();
  } else {
    transaction_->records.emplace_back(place, std::move(record));
  }
  return absl::OkStatus();
}

void KraftLogReader::DropTransaction(std::string_view why) {
  log_.notes.push_back(
      fmt::format("{}: a metadata transaction of {} records {} and is left out, as KRaft would.",
                  TextOf(transaction_->begin), transaction_->records.size(), why));
  transaction_.reset();
}

KraftLog KraftLogReader::Finish() {
  AnchorEpochs();
  if (transaction_.has_value()) {
    DropTransaction("did not end");
  }
  return std::move(log_);
}

}  // namespace kvorum::kafka
