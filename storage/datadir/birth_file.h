#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/datadir/meta_properties.h"
#include "storage/types/claim_record.h"

namespace kvorum {

// Returns <data-dir>/birth.properties. It is separate from meta.properties so that an older release
// can still open a confirmed directory. An unconfirmed directory has a format version that older
// releases reject. All file operations in this header block.
std::string BirthFilePath(const std::string& data_dir);

// Reads the claim. Returns NotFound if there is no file, and DataLoss if it is damaged.
absl::StatusOr<ClaimRecord> ReadBirthFile(const std::string& data_dir);

// Creates or replaces the file, synced with its directory.
absl::Status WriteBirthFile(const std::string& data_dir, const ClaimRecord& record);

// Returns the format version of meta.properties that goes with `record`.
int32_t FormatVersionFor(const ClaimRecord& record);

// Returns a confirmed claim for a cluster whose voters generated their own directory ids. Such an
// id is unique, so no other directory can claim it.
ClaimRecord BornWithDrawnIds(const MetaProperties& properties);

// Returns the claim of a formatted directory. The file is absent if the directory was formatted by
// an older release or to join a quorum. In that case the claim is confirmed if the directory was
// ever used or has no voter list; otherwise a new claim starts with the id `fresh`.
absl::StatusOr<ClaimRecord> OpenClaimRecord(const std::string& data_dir,
                                            const MetaProperties& properties, const Uuid& fresh);

// Replaces the file, then the format version if it changes.
absl::Status StoreClaimRecord(const std::string& data_dir, const ClaimRecord& record);

// Updates the format version if StoreClaimRecord() was interrupted before that step.
absl::Status MatchFormatVersion(const std::string& data_dir, const ClaimRecord& record);

}  // namespace kvorum
