#pragma once

#include "tests/sim/world.h"

namespace kvorum::sim {

// Keeps looking for leaders that were deposed and do not know it, and sends each the writes that
// their stale state answers wrongly without a record. Random clients almost never do, because some
// other write is usually uncommitted there, and holds all later replies back.
void ProbeDeposedLeaders(World& world);

}  // namespace kvorum::sim
