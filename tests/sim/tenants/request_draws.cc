#include "tests/sim/tenants/request_draws.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <tuple>

namespace kvorum::sim {

std::string RequestDraws::DrawKey() {
  return std::string(kTenantKeys[random_.Below(1 + random_.Below(kTenantKeys.size()))]);
}

std::pair<std::string, std::string> RequestDraws::DrawBounds() {
  const std::string everything(1, '\0');
  const std::string one = DrawKey();
  const std::string other = DrawKey();
  switch (random_.Below(8)) {
    case 0:
      return {everything, everything};
    case 1:
      return {one, everything};
    case 2:
      return random_.OneIn(1, 2) ? std::pair("a", "b") : std::pair("b", "c");
    case 3:
      return {std::min(one, other), one == other ? "" : std::max(one, other)};
    default:
      return {std::string(kTenantKeys[random_.Below(kTenantKeys.size())]), ""};
  }
}

int64_t RequestDraws::DrawRevision() {
  if (random_.OneIn(1, 6)) {
    return std::max<int64_t>(1, state_.compacted + random_.Between(-1, 1));
  }
  const int64_t age = random_.OneIn(1, 8) ? -random_.Between(1, 3) : LogUniform(random_, 1, 32) - 1;
  return std::max<int64_t>(1, state_.revision - age);
}

int64_t RequestDraws::DrawLease() {
  if (state_.leases.empty() || random_.OneIn(1, 6)) {
    return random_.Between(1, kTenantLeaseIds);
  }
  return std::next(state_.leases.begin(), random_.Between(0, std::ssize(state_.leases) - 1))->first;
}

void RequestDraws::DrawRange(etcdserverpb::RangeRequest& range) {
  using Range = etcdserverpb::RangeRequest;
  std::tie(*range.mutable_key(), *range.mutable_range_end()) = DrawBounds();
  range.set_revision(random_.OneIn(1, 3) ? DrawRevision() : 0);
  range.set_limit(random_.OneIn(1, 3) ? random_.Between(1, 3) : 0);
  range.set_serializable(random_.OneIn(1, 5));
  range.set_count_only(random_.OneIn(1, 8));
  range.set_keys_only(random_.OneIn(1, 8));
  range.set_min_mod_revision(random_.OneIn(1, 8) ? DrawRevision() : 0);
  if (random_.OneIn(1, 4)) {
    const bool by_key = random_.OneIn(1, 2);
    range.set_sort_target(by_key ? Range::KEY : Range::MOD);
    range.set_sort_order(by_key ? Range::DESCEND : Range::ASCEND);
  }
}

void RequestDraws::DrawPut(const std::string& key, etcdserverpb::PutRequest& put) {
  put.set_key(key);
  put.set_prev_kv(random_.OneIn(1, 2));
  put.set_ignore_value(random_.OneIn(1, 12));
  put.set_ignore_lease(random_.OneIn(1, 12));
  if (!put.ignore_value()) {
    put.set_value(fmt::format("{:x}", random_.Next()));
    put.mutable_value()->append(static_cast<size_t>(LogUniform(random_, 1, 100)), '.');
  }
  if (!put.ignore_lease() && random_.OneIn(1, state_.leases.empty() ? 20 : 3)) {
    put.set_lease(DrawLease());
  }
}

void RequestDraws::DrawChange(etcdserverpb::RequestOp& operation) {
  if (random_.OneIn(3, 4)) {
    if (const std::string key = DrawKey();
        !deleted_keys_.contains(key) && put_keys_.insert(key).second) {
      return DrawPut(key, *operation.mutable_request_put());
    }
    return DrawRange(*operation.mutable_request_range());
  }
  const auto bounds = DrawBounds();
  const auto is_covered = [&bounds](std::string_view key) {
    return IsInEtcdRange(std::string(key), bounds.first, bounds.second);
  };
  if (std::ranges::any_of(put_keys_, is_covered)) {
    return DrawRange(*operation.mutable_request_range());
  }
  for (const std::string_view key : kTenantKeys) {
    if (is_covered(key)) {
      deleted_keys_.emplace(key);
    }
  }
  etcdserverpb::DeleteRangeRequest& deletion = *operation.mutable_request_delete_range();
  deletion.set_key(bounds.first);
  deletion.set_range_end(bounds.second);
  deletion.set_prev_kv(random_.OneIn(1, 2));
}

void RequestDraws::DrawComparison(etcdserverpb::Compare& compare) {
  using etcdserverpb::Compare;
  compare.set_key(DrawKey());
  if (random_.OneIn(1, 6)) {
    std::tie(*compare.mutable_key(), *compare.mutable_range_end()) = DrawBounds();
  }
  const auto found = state_.keys->find(compare.key());
  const mvccpb::KeyValue seen = found == state_.keys->end() ? mvccpb::KeyValue() : found->second;
  compare.set_result(random_.OneIn(2, 3) ? Compare::EQUAL
                                         : static_cast<Compare::CompareResult>(random_.Below(4)));
  compare.set_target(static_cast<Compare::CompareTarget>(random_.Below(5)));
  if (compare.target() == Compare::VERSION) {
    compare.set_version(seen.version());
  } else if (compare.target() == Compare::CREATE) {
    compare.set_create_revision(seen.create_revision());
  } else if (compare.target() == Compare::MOD) {
    compare.set_mod_revision(seen.mod_revision());
  } else if (compare.target() == Compare::LEASE) {
    compare.set_lease(seen.lease());
  } else {
    compare.set_value(seen.value());
  }
}

etcdserverpb::TxnRequest RequestDraws::DrawRead() {
  etcdserverpb::TxnRequest txn;
  DrawRange(*txn.add_success()->mutable_request_range());
  return txn;
}

etcdserverpb::TxnRequest RequestDraws::DrawWrite() {
  etcdserverpb::TxnRequest txn;
  DrawChange(*txn.add_success());
  return txn;
}

// NOLINTNEXTLINE(misc-no-recursion): `depth` limits it.
etcdserverpb::TxnRequest RequestDraws::DrawTxn(int depth) {
  etcdserverpb::TxnRequest txn;
  for (uint64_t count = random_.Below(3); count > 0; --count) {
    DrawComparison(*txn.add_compare());
  }
  for (auto* branch : {txn.mutable_success(), txn.mutable_failure()}) {
    for (uint64_t count = random_.Below(4); count > 0; --count) {
      etcdserverpb::RequestOp& operation = *branch->Add();
      if (depth < 2 && random_.OneIn(1, 6)) {
        *operation.mutable_request_txn() = DrawTxn(depth + 1);
      } else if (random_.OneIn(1, 3)) {
        DrawRange(*operation.mutable_request_range());
      } else {
        DrawChange(operation);
      }
    }
  }
  return txn;
}

etcdserverpb::WatchCreateRequest RequestDraws::DrawWatch() {
  using Request = etcdserverpb::WatchCreateRequest;
  Request watch;
  std::tie(*watch.mutable_key(), *watch.mutable_range_end()) = DrawBounds();
  watch.set_start_revision(random_.OneIn(1, 2) ? DrawRevision() : 0);
  watch.set_prev_kv(random_.OneIn(1, 2));
  watch.set_progress_notify(random_.OneIn(1, 2));
  if (random_.OneIn(1, 4)) {
    watch.add_filters(random_.OneIn(1, 2) ? Request::NOPUT : Request::NODELETE);
  }
  return watch;
}

}  // namespace kvorum::sim
