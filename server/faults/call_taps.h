#pragma once

#include <cstdint>
#include <memory>

#include "server/faults/stage.h"
#include "server/faults/tap.h"

namespace kvorum::trouble {

// For a call to the client listener of `node`. `stage` outlives the taps.
std::unique_ptr<Tap> MakeClientTap(Stage& stage, int32_t node, const CallFacts& call);

// For a call from one controller to another.
std::unique_ptr<Tap> MakePeerTap(Stage& stage, const CallFacts& call);

}  // namespace kvorum::trouble
