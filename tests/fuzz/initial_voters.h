#pragma once

#include "server/config/host_port.h"
#include "server/offline/initial_voters.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Checks the parser of `kvorumd format --initial-voters`.
inline std::string InitialVotersFault(std::string_view bytes) {
  return RoundTripFault(bytes, ParseInitialVoters, [](const std::vector<InitialVoter>& voters) {
    std::string text;
    for (const InitialVoter& voter : voters) {
      text += fmt::format("{}@{}:{},", voter.key.node_id,
                          HostPort{voter.host, voter.port}.ToString(), voter.key.directory_id);
    }
    return text;
  });
}

}  // namespace kvorum::fuzz
