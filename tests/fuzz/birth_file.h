#pragma once

#include "storage/datadir/birth_file.h"
#include "tests/fuzz/checksums.h"
#include "tests/fuzz/scratch_file.h"

namespace kvorum::fuzz {

// Checks the parser of birth.properties, which records a directory's own disk and the disks that it
// has seen. The parser itself verifies that accepted input is exactly what would be written.
inline std::string BirthFileFault(std::string_view bytes) {
  static const ScratchDirectory directory;
  for (const std::string& text : {std::string(bytes), WithChecksumLine(bytes)}) {
    directory.Write(BirthFilePath(directory.path()), text);
    const absl::StatusOr<ClaimRecord> record = ReadBirthFile(directory.path());
    if (!record.ok() && !absl::IsDataLoss(record.status())) {
      return "refused otherwise than as damaged: " + record.status().ToString();
    }
  }
  return "";
}

}  // namespace kvorum::fuzz
