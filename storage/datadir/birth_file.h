#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/datadir/meta_properties.h"
#include "storage/types/claim_record.h"

namespace kvorum {

// <data-dir>/birth.properties, beside meta.properties: a file of its own, so that an older release
// still opens the directory of a disk that is born. That of one that is not has a format version
// that it refuses. All blocking.
std::string BirthFilePath(const std::string& data_dir);

// NotFound if there is none, DataLoss if it is damaged.
absl::StatusOr<ClaimRecord> ReadBirthFile(const std::string& data_dir);

// Creates or replaces the file, synced with its directory.
absl::Status WriteBirthFile(const std::string& data_dir, const ClaimRecord& record);

// The format version of meta.properties beside such a record.
int32_t FormatVersionFor(const ClaimRecord& record);

// What a disk remembers whose voters' directory ids were drawn by their disks: each id names its
// disk, and nobody else can come in its place.
ClaimRecord BornWithDrawnIds(const MetaProperties& properties);

// Of a formatted directory. One without the file was formatted by an older release, or to join a
// quorum: it is born if it was ever used or has no list; else it begins to be, as `fresh`.
absl::StatusOr<ClaimRecord> OpenClaimRecord(const std::string& data_dir,
                                            const MetaProperties& properties, const Uuid& fresh);

// Replaces the file, then the format version if it changes.
absl::Status StoreClaimRecord(const std::string& data_dir, const ClaimRecord& record);

// The second half of that, if it was interrupted.
absl::Status MatchFormatVersion(const std::string& data_dir, const ClaimRecord& record);

}  // namespace kvorum
