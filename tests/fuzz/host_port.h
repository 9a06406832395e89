#pragma once

#include "server/config/host_port.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Checks the parser of the host:port address of a listener or of another controller.
inline std::string HostPortFault(std::string_view bytes) {
  return RoundTripFault(bytes, ParseHostPort,
                        [](const HostPort& address) { return address.ToString(); });
}

}  // namespace kvorum::fuzz
