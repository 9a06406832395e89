#include "server/etcd/front/range_scan.h"

#include <algorithm>
#include <compare>
#include <utility>

#include "server/base/check.h"
#include "server/metadata/tenants/range_reader.h"
#include "server/metadata/tenants/reverse_range_reader.h"

namespace kvorum::etcd {
namespace {

using etcdserverpb::RangeRequest;

wire::Detail DetailOf(const RangeRequest& options) {
  return options.keys_only() ? wire::Detail::kNoValue : wire::Detail::kAll;
}

bool IsWithin(int64_t number, int64_t min, int64_t max) {
  return (min == 0 || number >= min) && (max == 0 || number <= max);
}

}  // namespace

RangeScan::RangeScan(const RangeRequest& options, tenants::KeyRange range, tenants::Place place)
    : options_(options),
      range_(range),
      place_(place),
      order_(OrderOf(options)),
      detail_(DetailOf(options)) {}

RangeScan::Order RangeScan::OrderOf(const RangeRequest& options) {
  if (options.sort_target() != RangeRequest::KEY) {
    return Order::kHeap;
  }
  if (options.sort_order() != RangeRequest::DESCEND) {
    return Order::kForwards;
  }
  return options.limit() > 0 ? Order::kBackwards : Order::kReversed;
}

bool RangeScan::Step(const tenants::Keyspace& keyspace, tenants::Work& budget) {
  KVORUM_CHECK(tenants::CanReadAt(keyspace, place_),
               "a scan at revision {} is below the trimmed revision {}", place_.revision,
               keyspace.trimmed());
  if (phase_ == Phase::kCollecting && options_.count_only()) {
    BeginCounting(keyspace);
  }
  if (phase_ == Phase::kCollecting) {
    order_ == Order::kBackwards ? Walk<tenants::ReverseRangeReader>(keyspace, budget)
                                : Walk<tenants::RangeReader>(keyspace, budget);
  }
  if (phase_ == Phase::kCounting) {
    Walk<tenants::RangeReader>(keyspace, budget);
  }
  if (phase_ == Phase::kCorrecting) {
    Correct(keyspace, budget);
  }
  if (phase_ == Phase::kSorting) {
    Sort(budget);
  }
  return phase_ == Phase::kDone;
}

// Returns at the end of the budget or of the phase.
template <typename Reader>
void RangeScan::Walk(const tenants::Keyspace& keyspace, tenants::Work& budget) {
  Reader reader(keyspace, range_, place_, last_key_);
  bool is_full = false;
  while (reader.work() < budget && !is_full) {
    if (!reader.Next()) {
      phase_ = Phase::kSorting;
      break;
    }
    if (const tenants::KeyVersion* version = reader.version()) {
      ++count_;
      if (phase_ == Phase::kCollecting) {
        budget -= order_ == Order::kHeap ? WorkOfSorting(*version) : tenants::kNoWork;
        is_full = !Collect(*version);
      }
    }
  }
  if (phase_ != Phase::kSorting && reader.work() > tenants::kNoWork) {
    last_key_ = reader.key();
  }
  budget -= reader.work();
  if (is_full) {
    BeginCounting(keyspace);
  }
}

void RangeScan::Sort(tenants::Work& budget) {
  while (unsorted_ > 1 && budget > tenants::kNoWork) {
    if (order_ == Order::kHeap) {
      budget -= WorkOfSorting(keys_.front());
      std::pop_heap(keys_.begin(), keys_.begin() + static_cast<ptrdiff_t>(unsorted_--),
                    [this](const auto& a, const auto& b) { return Precedes(a, b); });
      continue;
    }
    constexpr size_t kSwapsAtOnce = 64;
    const auto done = static_cast<ptrdiff_t>((keys_.size() - unsorted_) / 2);
    const size_t swaps = std::min(kSwapsAtOnce, unsorted_ / 2);
    std::swap_ranges(keys_.begin() + done, keys_.begin() + done + static_cast<ptrdiff_t>(swaps),
                     keys_.rbegin() + done);
    unsorted_ -= 2 * swaps;
    budget -= tenants::kWorkOfItem;
  }
  phase_ = unsorted_ > 1 ? Phase::kSorting : Phase::kDone;
}

bool RangeScan::Collect(const tenants::KeyVersion& version) {
  if (!Passes(version)) {
    return true;
  }
  has_more_ = options_.limit() > 0 && std::cmp_equal(keys_.size(), options_.limit());
  if (has_more_ && order_ != Order::kHeap) {
    return false;
  }
  keys_.push_back(version);
  bytes_ += wire::SizeOfKey(version, detail_);
  if (order_ != Order::kHeap) {
    unsorted_ = order_ == Order::kReversed ? keys_.size() : 0;
    return true;
  }
  const auto precedes = [this](const auto& a, const auto& b) { return Precedes(a, b); };
  std::ranges::push_heap(keys_, precedes);
  if (has_more_) {
    std::ranges::pop_heap(keys_, precedes);
    bytes_ -= wire::SizeOfKey(keys_.back(), detail_);
    keys_.pop_back();
  }
  unsorted_ = keys_.size();
  return true;
}

void RangeScan::BeginCounting(const tenants::Keyspace& keyspace) {
  // A walk looks up the past of each changed key, which costs as much as reading several changes.
  constexpr size_t kChangesPerKey = 4;
  const size_t present = keyspace.Count(range_);
  if (present * kChangesPerKey < keyspace.changes().size() - keyspace.changes().Rank(place_)) {
    phase_ = Phase::kCounting;
    if (order_ == Order::kBackwards) {  // counting starts over, because it walks forwards
      count_ = 0;
      last_key_.clear();
    }
    return;
  }
  phase_ = Phase::kCorrecting;
  count_ = static_cast<int64_t>(present);
  next_correction_ = place_;
  corrections_end_ = tenants::Place::After(keyspace.revision());
}

void RangeScan::Correct(const tenants::Keyspace& keyspace, tenants::Work& budget) {
  const tenants::Keyspace::Changes& changes = keyspace.changes();
  for (auto at = changes.lower_bound(next_correction_);
       at != changes.end() && at->key < corrections_end_; ++at) {
    if (budget <= tenants::kNoWork) {
      next_correction_ = at->key;
      return;
    }
    const tenants::Change& change = at->value;
    if (change.before && change.after) {
      budget -= tenants::kWorkOfItem;
      continue;
    }
    budget -= tenants::WorkOfKey(change.key());
    if (range_.Contains(change.key())) {
      count_ += change.before ? 1 : -1;
    }
  }
  phase_ = Phase::kSorting;
}

bool RangeScan::Passes(const tenants::KeyVersion& version) const {
  const tenants::KeyVersion::Fields& fields = version.fields();
  return IsWithin(fields.mod_revision.value(), options_.min_mod_revision(),
                  options_.max_mod_revision()) &&
         IsWithin(fields.create_revision.value(), options_.min_create_revision(),
                  options_.max_create_revision());
}

tenants::Work RangeScan::WorkOfSorting(const tenants::KeyVersion& version) const {
  const bool by_value = options_.sort_target() == RangeRequest::VALUE;
  return tenants::WorkOfSorting(version.key().size() + (by_value ? version.value().size() : 0));
}

bool RangeScan::Precedes(const tenants::KeyVersion& a, const tenants::KeyVersion& b) const {
  std::strong_ordering order = std::strong_ordering::equal;
  switch (options_.sort_target()) {
    case RangeRequest::VERSION:
      order = a.fields().version <=> b.fields().version;
      break;
    case RangeRequest::CREATE:
      order = a.fields().create_revision <=> b.fields().create_revision;
      break;
    case RangeRequest::MOD:
      order = a.fields().mod_revision <=> b.fields().mod_revision;
      break;
    case RangeRequest::VALUE:
      order = a.value() <=> b.value();
      break;
    default:
      break;
  }
  if (std::is_eq(order)) {
    return a.key() < b.key();
  }
  return options_.sort_order() == RangeRequest::DESCEND ? std::is_gt(order) : std::is_lt(order);
}

void RangeScan::MoveKeysTo(int field, ResponseParts& out) {
  if (!keys_.empty()) {
    out.AppendKeys({field, detail_, std::exchange(keys_, {}), bytes_});
  }
}

void RangeScan::AppendTail(std::string& out) const {
  wire::AppendNumber(etcdserverpb::RangeResponse::kMoreFieldNumber, has_more_ ? 1 : 0, out);
  wire::AppendNumber(etcdserverpb::RangeResponse::kCountFieldNumber, count_, out);
}

}  // namespace kvorum::etcd
