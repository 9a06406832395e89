#pragma once

#include <cstdint>
#include <functional>

#include "kvorum/v1/common.pb.h"
#include "server/base/time.h"

namespace kvorum::controller {

enum class ProbedPort : uint8_t { kOpen, kRefused, kUnknown };

// Opens and closes a TCP connection, and later calls `done` on the node loop.
using PortProbe =
    std::function<void(const v1::Endpoint& endpoint, std::function<void(Now, ProbedPort)> done)>;

}  // namespace kvorum::controller
