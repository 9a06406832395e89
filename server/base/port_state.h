#pragma once

#include <cstdint>

namespace kvorum {

// The result of an attempt to open a TCP connection.
enum class PortState : uint8_t {
  kOpen,
  kRefused,  // the host is up, and no process listens on the port
  kUnknown,  // no response in time, no route, or the name does not resolve
};

}  // namespace kvorum
