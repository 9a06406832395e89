// Decides one transaction of a tenant.

#include <algorithm>
#include <compare>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "server/commands/tenants/tenant_writes.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::tenants {
namespace {

using Comparison = v1::TenantTransaction::Comparison;

bool HoldsFor(const Comparison& comparison, const KeyVersion::Fields& fields,
              std::string_view value) {
  std::strong_ordering order = std::strong_ordering::equal;
  switch (comparison.field()) {
    case Comparison::FIELD_VERSION:
      order = fields.version <=> comparison.number();
      break;
    case Comparison::FIELD_CREATE_REVISION:
      order = fields.create_revision <=> Revision(comparison.number());
      break;
    case Comparison::FIELD_MOD_REVISION:
      order = fields.mod_revision <=> Revision(comparison.number());
      break;
    case Comparison::FIELD_LEASE:
      order = fields.lease <=> LeaseId(comparison.number());
      break;
    case Comparison::FIELD_VALUE:
      order = value.compare(comparison.value()) <=> 0;
      break;
    default:
      break;
  }
  if (std::is_eq(order)) {
    return comparison.if_equal();
  }
  return std::is_lt(order) ? comparison.if_less() : comparison.if_greater();
}

// A set of keys, as disjoint intervals of their ranks in the keyspace.
class RankSet {
 public:
  bool empty() const { return starts_.empty(); }

  bool Contains(size_t rank) const {
    const auto interval = starts_.upper_bound(rank);
    return interval != starts_.end() && interval->second <= rank;
  }

  // Adds the ranks from `start` to below `end`, and returns how many of them are new.
  size_t Add(size_t start, size_t end) {
    size_t known = 0;
    for (auto at = starts_.lower_bound(start); at != starts_.end() && at->second <= end;
         at = starts_.erase(at)) {
      known += at->first - at->second;
      start = std::min(start, at->second);
      end = std::max(end, at->first);
    }
    starts_.emplace(end, start);
    return end - start - known;
  }

 private:
  std::map<size_t, size_t> starts_;  // by end
};

// Comparisons and checks see the tenant as it was before the transaction. Only deletions see the
// effects of earlier operations. No step but a comparison grows with the number of keys in a range.
class TransactionPlanner {
 public:
  TransactionPlanner(const Tenant& tenant, int32_t slice)
      : tenant_(tenant), keyspace_(tenant.keyspace), slice_(slice) {}

  WriteDecision Decide(const v1::TenantTransaction& transaction) && {
    v1::TenantError error = Run(transaction);
    if (error == v1::TENANT_ERROR_NONE) {
      error = CheckLimits();
    }
    if (error != v1::TENANT_ERROR_NONE) {
      return {.error = error, .work = TotalWork()};
    }
    decision_.work = TotalWork();
    decision_.outcome.set_revision(keyspace_.revision().value());
    if (change_count_ > 0) {
      CompleteRevision(tenant_, change_count_, slice_, decision_);
    }
    return std::move(decision_);
  }

 private:
  // A generous bound on what an operation adds to a record beyond its keys and its value.
  static constexpr size_t kOperationBytes = 48;
  static constexpr size_t kHeadBytes = 512;  // for its other fields, which include the caller
  // Further deleted keys are credited only with their overhead, which needs no walk.
  static constexpr size_t kMaxMeasuredKeys = 2'000;

  Work TotalWork() const {
    return (operations_ + measured_keys_) * kWorkOfItem + compared_ + WorkOfBytes(record_bytes_);
  }

  // NOLINTNEXTLINE(misc-no-recursion): protobuf limits the depth to 100.
  v1::TenantError Run(const v1::TenantTransaction& transaction) {
    const bool holds = std::ranges::all_of(transaction.comparisons(),
                                           [this](const Comparison& one) { return Holds(one); });
    if (compared_ > kComparisonAllowance) {
      return v1::TENANT_ERROR_TOO_MANY_COMPARED_KEYS;
    }
    decision_.outcome.add_steps(holds ? 1 : 0);
    operations_ +=
        transaction.comparisons_size() + transaction.success_size() + transaction.failure_size();
    for (const auto& operation : holds ? transaction.success() : transaction.failure()) {
      v1::TenantError error = v1::TENANT_ERROR_NONE;
      if (operation.has_put()) {
        error = Put(operation.put());
      } else if (operation.has_deletion()) {
        error = Delete(operation.deletion());
      } else if (operation.has_transaction()) {
        error = Run(operation.transaction());
      } else {
        error = CheckRevision(keyspace_, Revision(operation.read_revision()));
      }
      if (error != v1::TENANT_ERROR_NONE) {
        return error;
      }
    }
    return v1::TENANT_ERROR_NONE;
  }

  bool Holds(const Comparison& comparison) {
    const KeyRange range{comparison.key(), comparison.range_end()};
    bool is_empty = true;
    for (auto at = keyspace_.keys().lower_bound(range.key);
         at != keyspace_.keys().end() && range.Reaches(at->key); ++at) {
      is_empty = false;
      const size_t bytes =
          at->key.size() + std::min(at->value.value().size(), comparison.value().size());
      compared_ += kWorkOfItem + WorkOfBytes(bytes);
      if (compared_ > kComparisonAllowance ||
          !HoldsFor(comparison, at->value.fields(), at->value.value())) {
        return false;
      }
    }
    return !is_empty ||
           (comparison.field() != Comparison::FIELD_VALUE && HoldsFor(comparison, {}, {}));
  }

  v1::TenantError Put(const v1::TenantTransaction::Put& put) {
    if (put.lease() != 0 && !keyspace_.leases().Contains(LeaseId(put.lease()))) {
      return v1::TENANT_ERROR_LEASE_NOT_FOUND;
    }
    const std::string_view key = put.key();
    const KeyVersion* live = keyspace_.keys().Find(key);
    if (live != nullptr && !deleted_.empty() && deleted_.Contains(keyspace_.keys().Rank(key))) {
      live = nullptr;
    }
    if ((put.keeps_value() || put.keeps_lease()) && live == nullptr) {
      return v1::TENANT_ERROR_KEY_NOT_FOUND;
    }
    const std::string_view value = put.keeps_value() ? live->value() : put.value();
    const LeaseId lease = put.keeps_lease() ? live->fields().lease : LeaseId(put.lease());
    record_bytes_ += key.size() + value.size() + kOperationBytes;
    if (record_bytes_ > kMaxRecordBytes) {
      return v1::TENANT_ERROR_TOO_LARGE;
    }
    growth_ += static_cast<int64_t>(key.size() + value.size()) + KeyVersion::kOverheadBytes -
               (live == nullptr ? 0 : live->charged_bytes());
    ++change_count_;
    put_keys_.insert(key);
    auto& operation = *decision_.record.mutable_tenant_revision()->add_operations();
    operation.mutable_key()->assign(key);
    operation.mutable_value()->assign(value);
    operation.set_lease(lease.value());
    return v1::TENANT_ERROR_NONE;
  }

  v1::TenantError Delete(const v1::TenantTransaction::Deletion& deletion) {
    const KeyRange range{deletion.key(), deletion.range_end()};
    if (const auto put = put_keys_.lower_bound(range.key);
        put != put_keys_.end() && range.Reaches(*put)) {
      return v1::TENANT_ERROR_DUPLICATE_KEY;
    }
    size_t count = keyspace_.Count(range);
    if (count > 0) {
      const size_t first = keyspace_.keys().Rank(range.key);
      CreditBytes(range.key, first, first + count);
      count = deleted_.Add(first, first + count);
    }
    change_count_ += count;
    growth_ -= static_cast<int64_t>(count) * KeyVersion::kOverheadBytes;
    decision_.outcome.add_steps(static_cast<int32_t>(count));
    if (count > 0) {
      record_bytes_ += range.key.size() + range.end.size() + kOperationBytes;
      auto& operation = *decision_.record.mutable_tenant_revision()->add_operations();
      operation.set_key(deletion.key());
      operation.set_range_end(deletion.range_end());
      operation.set_is_deletion(true);
    }
    return v1::TENANT_ERROR_NONE;
  }

  // Subtracts the keys and values from `first_key` on, which have the ranks from `rank` to `end`.
  void CreditBytes(std::string_view first_key, size_t rank, size_t end) {
    for (auto at = keyspace_.keys().lower_bound(first_key);
         rank < end && measured_keys_ < kMaxMeasuredKeys; ++at, ++rank, ++measured_keys_) {
      if (!deleted_.Contains(rank)) {
        growth_ -= at->value.charged_bytes() - KeyVersion::kOverheadBytes;
      }
    }
  }

  v1::TenantError CheckLimits() const {
    if (record_bytes_ > kMaxRecordBytes) {
      return v1::TENANT_ERROR_TOO_LARGE;
    }
    if (growth_ > 0 && keyspace_.bytes() + growth_ > tenant_.settings->max_bytes()) {
      return v1::TENANT_ERROR_NO_SPACE;
    }
    return v1::TENANT_ERROR_NONE;
  }

  const Tenant& tenant_;
  const Keyspace& keyspace_;
  const int32_t slice_;
  WriteDecision decision_;
  size_t operations_ = 0;
  Work compared_;
  size_t measured_keys_ = 0;
  size_t change_count_ = 0;
  size_t record_bytes_ = kHeadBytes;
  int64_t growth_ = 0;
  std::set<std::string_view> put_keys_;
  RankSet deleted_;
};

}  // namespace

WriteDecision DecideTransaction(const Tenant& tenant, const v1::TenantTransaction& transaction,
                                int32_t slice) {
  return TransactionPlanner(tenant, slice).Decide(transaction);
}

}  // namespace kvorum::tenants
