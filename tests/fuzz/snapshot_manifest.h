#pragma once

#include "storage/types/snapshot_manifest.h"
#include "tests/fuzz/checksums.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Checks the decoder of snapshot manifests, which are read from disk and received from the leader.
inline std::string SnapshotManifestFault(std::string_view bytes) {
  constexpr size_t kCrcBytes = 4;
  std::string repaired(bytes);
  if (repaired.size() >= kCrcBytes) {
    const size_t end = repaired.size() - kCrcBytes;
    Overwrite(repaired, end, Crc32c(bytes.substr(0, end)));
  }
  const std::string fault = RoundTripFault(bytes, DecodeManifest, EncodeManifest);
  return fault.empty() ? RoundTripFault(repaired, DecodeManifest, EncodeManifest) : fault;
}

}  // namespace kvorum::fuzz
