#include "server/base/budget.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>

#include "server/base/errors.h"

namespace kvorum {
namespace {

constexpr size_t kHeadroomDivisor = 8;
// Above the limit, an ordinary owner may hold this fraction of the remaining headroom. The share
// shrinks as the headroom fills, so that several large owners still leave space for a small one.
constexpr size_t kShareDivisor = 4;
constexpr double kSmallestReportedPart = 0.01;
// Accounts without leases are kept up to this number, so that acquiring rarely allocates.
constexpr size_t kKeptAccounts = 64;

// One dimension of a request for more.
struct Demand {
  size_t limit = 0;
  size_t used = 0;  // by all owners
  size_t held = 0;  // by this owner
  size_t more = 0;
};

bool Fits(const Demand& demand, bool has_reserve) {
  if (demand.more == 0) {
    return true;
  }
  if (demand.more > demand.limit) {
    return false;
  }
  const size_t total = demand.used + demand.more;
  if (total <= demand.limit) {
    return true;
  }
  const size_t headroom = std::max<size_t>(demand.limit / kHeadroomDivisor, 1);
  const size_t capacity = demand.limit + (has_reserve ? 2 * headroom : headroom);
  if (total > capacity) {
    return false;
  }
  const size_t share = (capacity - demand.used) / (has_reserve ? 1 : kShareDivisor);
  return demand.held == 0 || demand.held + demand.more <= share;
}

size_t Increase(size_t from, size_t to) { return to > from ? to - from : 0; }

double PartOf(Amount used, Amount limit) {
  const auto part = [](size_t value, size_t most) {
    return static_cast<double>(value) / static_cast<double>(std::max<size_t>(most, 1));
  };
  return std::max(part(used.count, limit.count), part(used.bytes, limit.bytes));
}

}  // namespace

struct Budget::Account {
  std::string_view name;  // points into the key of its map entry
  bool has_reserve = false;
  Amount held;
  size_t excess_bytes = 0;  // the part of `held` that Resize has charged above the limit
  size_t leases = 0;
};

struct Budget::State {
  using Accounts = std::map<std::string, Account, std::less<>>;

  explicit State(Options given) : options(std::move(given)) {}

  Accounts& AccountsOf(bool has_reserve) REQUIRES_LOCK(mutex) {
    return accounts[has_reserve ? 1 : 0];
  }

  Amount HeldBy(BudgetOwner owner) REQUIRES_LOCK(mutex) {
    const Accounts& all = AccountsOf(owner.has_reserve);
    const auto found = all.find(owner.name);
    return found == all.end() ? Amount() : found->second.held;
  }

  // An excess counts only against its owner, or one caller could use up the others' headroom.
  size_t ExcessOfOthers(BudgetOwner owner) const REQUIRES_LOCK(mutex) {
    if (excess_bytes == 0) {
      return 0;
    }
    const Accounts& all = accounts[owner.has_reserve ? 1 : 0];
    const auto found = all.find(owner.name);
    return excess_bytes - (found == all.end() ? 0 : found->second.excess_bytes);
  }

  absl::Status Check(BudgetOwner owner, Amount held, Amount more) const REQUIRES_LOCK(mutex) {
    const Demand count{options.max_count, used.count, held.count, more.count};
    if (!Fits(count, owner.has_reserve)) {
      return Refusal(owner, count, "");
    }
    const Demand bytes{options.max_bytes, used.bytes - ExcessOfOthers(owner), held.bytes,
                       more.bytes};
    return Fits(bytes, owner.has_reserve) ? absl::OkStatus() : Refusal(owner, bytes, " bytes");
  }

  absl::Status Refusal(BudgetOwner owner, const Demand& demand, std::string_view unit) const {
    absl::Status status = MakeError(
        ErrorReason::CLASS_SHED,
        fmt::format("this controller has reached its limit of {}{}{} {}{}, and {} holds {}{}; "
                    "release some or try again later",
                    demand.limit, unit, unit.empty() ? "" : " for", options.description,
                    options.setting.empty() ? "" : " (" + options.setting + ")",
                    owner.name.empty() ? "the caller" : owner.name, demand.held, unit));
    SetErrorFact(status, "resource", options.resource);
    return status;
  }

  Account& Open(BudgetOwner owner) REQUIRES_LOCK(mutex) {
    Accounts& all = AccountsOf(owner.has_reserve);
    auto found = all.find(owner.name);
    if (found == all.end()) {
      found = all.emplace(owner.name, Account()).first;
      found->second.name = found->first;
      found->second.has_reserve = owner.has_reserve;
    }
    ++found->second.leases;
    return found->second;
  }

  void Close(Account& account) REQUIRES_LOCK(mutex) {
    Accounts& all = AccountsOf(account.has_reserve);
    if (--account.leases == 0 && all.size() > kKeptAccounts) {
      all.erase(all.find(account.name));
    }
  }

  void Change(Account& account, Amount from, Amount to) REQUIRES_LOCK(mutex) {
    for (Amount* sum : {&used, &account.held}) {
      sum->count = sum->count - from.count + to.count;
      sum->bytes = sum->bytes - from.bytes + to.bytes;
    }
    const size_t repaid = std::min(account.excess_bytes, Increase(to.bytes, from.bytes));
    account.excess_bytes -= repaid;
    excess_bytes -= repaid;
  }

  void Force(Account& account, Amount from, Amount to) REQUIRES_LOCK(mutex) {
    Change(account, from, to);
    const size_t excess =
        std::min(Increase(from.bytes, to.bytes), Increase(options.max_bytes, used.bytes));
    account.excess_bytes += excess;
    excess_bytes += excess;
  }

  BudgetUsage Usage() EXCLUDES_LOCK(mutex);

  const Options options;
  Mutex mutex;
  std::array<Accounts, 2> accounts GUARDED_BY(mutex);  // without and with a reserve
  Amount used GUARDED_BY(mutex);
  size_t excess_bytes GUARDED_BY(mutex) = 0;  // of all accounts
  uint64_t refusals GUARDED_BY(mutex) = 0;
};

BudgetUsage Budget::State::Usage() {
  BudgetUsage usage;
  usage.resource = options.resource;
  usage.limit = {.count = options.max_count, .bytes = options.max_bytes};
  std::map<std::string, Amount> large;  // an owner can have both kinds of account
  {
    const MutexLock lock(mutex);
    usage.used = used;
    usage.refusals = refusals;
    for (const Accounts& all : accounts) {
      for (const auto& [name, account] : all) {
        if (PartOf(account.held, usage.limit) >= kSmallestReportedPart) {
          large[name].count += account.held.count;
          large[name].bytes += account.held.bytes;
        }
      }
    }
  }
  for (const auto& [name, held] : large) {
    usage.largest.push_back({.owner = name, .used = held});
  }
  std::stable_sort(usage.largest.begin(), usage.largest.end(), [&](const auto& a, const auto& b) {
    return PartOf(a.used, usage.limit) > PartOf(b.used, usage.limit);
  });
  usage.largest.resize(std::min(usage.largest.size(), kReportedOwners));
  return usage;
}

Budget::Lease& Budget::Lease::operator=(Lease&& other) noexcept {
  if (this != &other) {
    Release();
    state_ = std::move(other.state_);
    account_ = std::exchange(other.account_, nullptr);
    amount_ = std::exchange(other.amount_, {});
  }
  return *this;
}

absl::Status Budget::Lease::TryResize(Amount wanted) {
  if (state_ == nullptr) {
    return absl::OkStatus();
  }
  State& state = *state_;
  const MutexLock lock(state.mutex);
  absl::Status status =
      state.Check({account_->name, account_->has_reserve}, account_->held,
                  {Increase(amount_.count, wanted.count), Increase(amount_.bytes, wanted.bytes)});
  if (status.ok()) {
    state.Change(*account_, std::exchange(amount_, wanted), wanted);
  } else {
    ++state.refusals;
  }
  return status;
}

void Budget::Lease::Resize(Amount wanted) {
  if (state_ != nullptr) {
    State& state = *state_;
    const MutexLock lock(state.mutex);
    state.Force(*account_, std::exchange(amount_, wanted), wanted);
  }
}

void Budget::Lease::Release() {
  if (const std::shared_ptr<State> last = std::move(state_)) {
    State& state = *last;
    const MutexLock lock(state.mutex);
    state.Change(*account_, std::exchange(amount_, {}), {});
    state.Close(*std::exchange(account_, nullptr));
  }
}

Budget::Budget(Options options, BudgetRegistry* registry)
    : state_(std::make_shared<State>(std::move(options))) {
  if (registry != nullptr) {
    const MutexLock lock(registry->mutex_);
    std::erase_if(registry->budgets_, [](const auto& budget) { return budget.expired(); });
    registry->budgets_.push_back(state_);
  }
}

absl::StatusOr<Budget::Lease> Budget::Acquire(BudgetOwner owner, Amount wanted) {
  State& state = *state_;
  Lease lease;
  const MutexLock lock(state.mutex);
  Account& account = state.Open(owner);
  if (absl::Status status = state.Check(owner, account.held, wanted); !status.ok()) {
    state.Close(account);
    ++state.refusals;
    return status;
  }
  state.Change(account, {}, wanted);
  lease.state_ = state_;
  lease.account_ = &account;
  lease.amount_ = wanted;
  return lease;
}

absl::Status Budget::Check(BudgetOwner owner, Amount wanted) const {
  State& state = *state_;
  const MutexLock lock(state.mutex);
  return state.Check(owner, state.HeldBy(owner), wanted);
}

Amount Budget::used() const {
  State& state = *state_;
  const MutexLock lock(state.mutex);
  return state.used;
}

Amount Budget::UsedBy(BudgetOwner owner) const {
  State& state = *state_;
  const MutexLock lock(state.mutex);
  return state.HeldBy(owner);
}

BudgetUsage Budget::Usage() const { return state_->Usage(); }

std::vector<BudgetUsage> BudgetRegistry::Report() const {
  std::vector<BudgetUsage> report;
  const MutexLock lock(mutex_);
  for (const std::weak_ptr<Budget::State>& budget : budgets_) {
    if (const std::shared_ptr<Budget::State> state = budget.lock()) {
      report.push_back(state->Usage());
    }
  }
  std::stable_sort(report.begin(), report.end(),
                   [](const auto& a, const auto& b) { return a.resource < b.resource; });
  return report;
}

}  // namespace kvorum
