#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "server/base/budget.h"

namespace kvorum {

// Requests that share a budget. Each group has its own, so that a flood of one kind of request, or
// many long waits, leave the other kinds unaffected.
enum class RequestPool : uint8_t {
  kWrites,
  kReads,
  kWaits,    // requests that may wait for locks or for brokers
  kBrokers,  // heartbeats and the other requests that brokers send about themselves
  kControl,  // session renewals and quorum operations
};

// Limits the requests in flight, from their arrival until their response is sent. Owned by
// NodeRunner; thread-safe.
class RequestBudgets {
 public:
  // `max_requests` limits the writes, and separately the reads.
  RequestBudgets(size_t max_requests, BudgetRegistry& registry);

  Budget& operator[](RequestPool pool) { return budgets_.at(static_cast<size_t>(pool)); }

 private:
  std::array<Budget, static_cast<size_t>(RequestPool::kControl) + 1> budgets_;
};

}  // namespace kvorum
