#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/mutex.h"

namespace kvorum {

// A quantity of a shared resource.
struct Amount {
  size_t count = 0;
  size_t bytes = 0;

  friend bool operator==(const Amount&, const Amount&) = default;
};

// The party that a resource is charged to. `name` is borrowed for the call.
struct BudgetOwner {
  std::string_view name;     // the principal, or the address of an unauthenticated caller
  bool has_reserve = false;  // true for brokers and super-users
};

// The state of one budget, for metrics.
struct BudgetUsage {
  struct Consumer {
    std::string owner;
    Amount used;
  };

  std::string resource;
  Amount limit;
  Amount used;
  uint64_t refusals = 0;
  // The owners with the largest part of either limit, in descending order. There are at most
  // Budget::kReportedOwners, and owners below 1% are omitted.
  std::vector<Consumer> largest;
};

class BudgetRegistry;

// Accounts for one resource that callers can hold, by count and by bytes.
//
// Any owner can acquire until the total reaches the limit. The resource is then nearly full, and
// shares apply: a further eighth of the limit is available only to owners that hold little, and
// another eighth only to owners with a reserve. The total therefore stays within 125% of the limit
// (or the limit plus two), and the owner that filled the resource is the first to be refused.
//
// Thread-safe and deterministic. Leases may outlive the budget.
class Budget {
  struct Account;
  struct State;

 public:
  static constexpr size_t kUnlimited = std::numeric_limits<size_t>::max() / 2;
  static constexpr size_t kReportedOwners = 3;

  struct Options {
    std::string resource;     // the metric label, such as "lock_waits"
    std::string description;  // a plural noun for errors, such as "calls that wait for locks"
    size_t max_count = kUnlimited;
    size_t max_bytes = kUnlimited;
    std::string setting = std::string();  // named in errors; empty if the limit is fixed
  };

  // Holds an amount until it is destroyed or released. A default-constructed lease holds nothing.
  // One thread at a time may use it.
  class Lease {
   public:
    Lease() = default;
    Lease(Lease&& other) noexcept { *this = std::move(other); }
    Lease& operator=(Lease&& other) noexcept;
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;
    ~Lease() { Release(); }

    explicit operator bool() const { return state_ != nullptr; }
    Amount amount() const { return amount_; }

    // Changes the amount held, or returns CLASS_SHED and changes nothing. Shrinking always
    // succeeds. Both functions do nothing on an empty lease.
    absl::Status TryResize(Amount wanted);
    // Changes the amount held even above the limit, to account for memory that is already in use.
    void Resize(Amount wanted);
    void Release();

   private:
    friend class Budget;

    std::shared_ptr<State> state_;
    Account* account_ = nullptr;
    Amount amount_;
  };

  // The budget appears in the reports of `registry`, unless that is null.
  explicit Budget(Options options, BudgetRegistry* registry = nullptr);
  Budget(const Budget&) = delete;
  Budget& operator=(const Budget&) = delete;
  ~Budget() = default;

  // Returns a lease, or CLASS_SHED with the fact "resource". Acquiring a zero amount always
  // succeeds and returns a lease that can be resized.
  absl::StatusOr<Lease> Acquire(BudgetOwner owner, Amount wanted = {.count = 1});
  // Returns the status that Acquire would return, without acquiring or counting a refusal.
  absl::Status Check(BudgetOwner owner, Amount wanted = {.count = 1}) const;

  Amount used() const;
  Amount UsedBy(BudgetOwner owner) const;
  BudgetUsage Usage() const;

 private:
  friend class BudgetRegistry;

  std::shared_ptr<State> state_;
};

// Lists the budgets of one controller for its metrics. Thread-safe. A budget uses the registry only
// in its constructor.
class BudgetRegistry {
 public:
  // Returns the usage of every live budget, ordered by resource.
  std::vector<BudgetUsage> Report() const EXCLUDES_LOCK(mutex_);

 private:
  friend class Budget;

  mutable Mutex mutex_;
  std::vector<std::weak_ptr<Budget::State>> budgets_ GUARDED_BY(mutex_);
};

}  // namespace kvorum
