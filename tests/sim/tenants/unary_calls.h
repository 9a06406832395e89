#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "tests/sim/tenants/expected_reply.h"
#include "tests/sim/tenants/sim_etcd_call.h"

namespace kvorum::sim {

// Returns a call that sends `request` and checks the reply. A Txn of one operation is sometimes
// sent as a Range, Put or DeleteRange. `on_ended` can be null. Its argument is true if the reply is
// definite.
std::shared_ptr<SimEtcdCall> MakeUnaryCall(SimEtcdCall::Setup setup, EtcdRequest request,
                                           std::function<void(bool)> on_ended = nullptr);

// Returns a call that renews the lease, or else asks for its time to live and its keys.
std::shared_ptr<SimEtcdCall> MakeLeaseQuery(const SimEtcdCall::Setup& setup, int64_t lease,
                                            bool renews);

}  // namespace kvorum::sim
