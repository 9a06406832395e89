#pragma once

#include <memory>

#include "tests/sim/tenants/sim_etcd_call.h"

namespace kvorum::sim {

// Returns a stream that creates and cancels watches, asks for progress, and sometimes stops
// reading. It checks invariant 59 TenantWatch on every response.
std::shared_ptr<SimEtcdCall> MakeWatchStream(const SimEtcdCall::Setup& setup);

}  // namespace kvorum::sim
