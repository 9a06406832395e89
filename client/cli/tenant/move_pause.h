#pragma once

#include <chrono>
#include <cstdint>
#include <ostream>

#include "client/common/etcd_snapshot/reader.h"

namespace kvorum::client::cli {

using MoveSeconds = std::chrono::duration<double>;

// Returns the time from the fence to the operator's command. The rates of the import are cautious
// ones for a local network, and a slow download shows that the network or the machines are slower.
MoveSeconds EstimateMovePause(MoveSeconds download, int64_t file_bytes, int64_t bytes,
                              int64_t items);

// Prints the estimate, and compares it with the shortest lease.
void PrintMovePause(std::ostream& out, const etcd_snapshot::Snapshot& snapshot, int64_t bytes,
                    MoveSeconds pause);

}  // namespace kvorum::client::cli
