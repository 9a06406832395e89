#pragma once

#include "storage/datadir/waiting_identity.h"
#include "tests/fuzz/checksums.h"
#include "tests/fuzz/scratch_file.h"

namespace kvorum::fuzz {

// Checks the parser of waiting.properties, the identity of a controller that has not joined a
// cluster yet. The parser itself verifies that accepted input is exactly what would be written.
inline std::string WaitingIdentityFault(std::string_view bytes) {
  static const ScratchDirectory directory;
  for (const std::string& text : {std::string(bytes), WithChecksumLine(bytes)}) {
    directory.Write(WaitingIdentityPath(directory.path()), text);
    const auto replica = DrawNextIdentity(directory.path(), NodeId(1), Uuid());
    if (replica.ok() ? replica->node_id != NodeId(1) : replica.status().message().empty()) {
      return replica.ok() ? "taken for another node" : "refused without a cause";
    }
  }
  return "";
}

}  // namespace kvorum::fuzz
