#include "server/runtime/request_budgets.h"

namespace kvorum {
namespace {

constexpr size_t kMiB = size_t{1} << 20;
constexpr size_t kMaxOtherRequests = 20'000;
constexpr const char* kSetting = "request-queue-max";

}  // namespace

RequestBudgets::RequestBudgets(size_t max_requests, BudgetRegistry& registry)
    : budgets_{
          Budget({"writes", "writes in flight", max_requests, 256 * kMiB, kSetting}, &registry),
          Budget({"reads", "reads in flight", max_requests, 128 * kMiB, kSetting}, &registry),
          Budget({"waiting_requests", "requests that may wait", kMaxOtherRequests, 64 * kMiB},
                 &registry),
          Budget({"broker_requests", "broker requests in flight", kMaxOtherRequests, 64 * kMiB},
                 &registry),
          Budget({"control_requests", "control requests in flight", kMaxOtherRequests, 32 * kMiB},
                 &registry)} {}

}  // namespace kvorum
