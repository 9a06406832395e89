#pragma once

#include <cstdint>
#include <memory>

#include "server/faults/fault_state.h"
#include "server/faults/interceptor.h"

namespace kvorum::faults {

// Creates the interceptor for a call to the client listener of `node`. `stage` must outlive it.
std::unique_ptr<Interceptor> MakeClientTap(FaultState& stage, int32_t node, const CallFacts& call);

// Creates the interceptor for a call from one controller to another.
std::unique_ptr<Interceptor> MakePeerTap(FaultState& stage, const CallFacts& call);

}  // namespace kvorum::faults
