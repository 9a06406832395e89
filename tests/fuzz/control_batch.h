#pragma once

#include "server/node/control_codec.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Checks the decoder of control batch payloads, which carry the voter set.
inline std::string ControlBatchFault(std::string_view bytes) {
  const auto decode = [](std::string_view payload) -> absl::StatusOr<raft::VoterSet> {
    const absl::Status status = CheckControlBatch(payload);
    return status.ok()
               ? absl::StatusOr<raft::VoterSet>(DecodeVoterSet(payload).value_or(raft::VoterSet()))
               : status;
  };
  return RoundTripFault(bytes, decode,
                        [](const raft::VoterSet& voters) { return *EncodeVoterSet(voters); });
}

}  // namespace kvorum::fuzz
