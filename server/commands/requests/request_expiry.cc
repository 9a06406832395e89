#include "server/commands/requests/request_expiry.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/base/budget.h"
#include "server/metadata/record_codec.h"

namespace kvorum {
namespace {

// Evictions are batched by this fraction of a limit, because each looks at all holders.
constexpr size_t kSlackDivisor = 1024;
// Each such part of an added reply allows one more removal, so that evicting small replies keeps up
// with adding large ones.
constexpr size_t kBytesPerExtraRemoval = 128;
// One record evicts from at most this many holders, so that it fits beside the largest reply.
constexpr ptrdiff_t kMaxEvictedHolders = 64;
// A retry ages by up to this much between its client and the leader's loop.
constexpr int64_t kTransitAllowanceMs = 250;

// Simulates the removal of requests from an image. Borrows the image.
class RemovalPlan {
 public:
  using Request = decltype(RequestHolder::by_offset)::Entry;

  struct Share {
    RequestHolderId id = kUnknownHolder;
    const RequestHolder* holder = nullptr;
    Amount held;
    const Request* oldest = nullptr;   // null if none remains
    const Request* evicted = nullptr;  // the newest one; null if none
  };

  RemovalPlan(const RequestsImage& image, const v1::CompletedRequestRecord* added, Amount total)
      : total_(total) {
    const Amount extra = added == nullptr ? Amount() : Amount{1, StoredBytesOf(*added)};
    const RequestHolderId writer =
        added == nullptr ? kUnknownHolder : HolderOf(added->principal(), added->address());
    removals_left_ += extra.bytes / kBytesPerExtraRemoval;
    for (const auto& [id, holder] : image.holders) {
      if (!holder.by_offset.empty()) {
        const Amount own = id == writer ? extra : Amount();
        shares_.push_back({id,
                           &holder,
                           {holder.by_offset.size() + own.count, holder.bytes + own.bytes},
                           &holder.by_offset.front()});
      }
    }
  }

  // Repeatedly takes the share with the highest `rank`, and removes its oldest request as long as
  // `remove` returns true for it. Ties go to the older request.
  template <typename Rank, typename Remove>
  void RemoveWhile(const Rank& rank, const Remove& remove) {
    std::vector<Share*> heap;
    for (Share& share : shares_) {
      if (share.oldest != nullptr) {
        heap.push_back(&share);
      }
    }
    const auto is_lower = [&rank](const Share* a, const Share* b) {
      return std::pair(rank(*a), b->oldest->key) < std::pair(rank(*b), a->oldest->key);
    };
    std::make_heap(heap.begin(), heap.end(), is_lower);
    while (!heap.empty() && removals_left_ > 0 && remove(*heap.front())) {
      std::pop_heap(heap.begin(), heap.end(), is_lower);
      RemoveOldest(*heap.back());
      if (heap.back()->oldest == nullptr) {
        heap.pop_back();
      } else {
        std::push_heap(heap.begin(), heap.end(), is_lower);
      }
    }
  }

  Amount total() const { return total_; }
  const std::vector<Share>& shares() const { return shares_; }

 private:
  void RemoveOldest(Share& share) {
    for (Amount* amount : {&share.held, &total_}) {
      --amount->count;
      amount->bytes -= share.oldest->value.bytes;
    }
    --removals_left_;
    const auto next = share.holder->by_offset.upper_bound(share.oldest->key);
    share.oldest = next == share.holder->by_offset.end() ? nullptr : &*next;
  }

  std::vector<Share> shares_;
  Amount total_;
  size_t removals_left_ = kMaxExpiredPerRecord;
};

using OwnerShare = RemovalPlan::Share;

// Evicts from the largest holders in one dimension until the total is within `target`.
void EvictLargest(RemovalPlan& plan, size_t Amount::* dimension, Amount target) {
  ptrdiff_t holders = std::ranges::count_if(
      plan.shares(), [](const OwnerShare& share) { return share.evicted != nullptr; });
  plan.RemoveWhile([dimension](const OwnerShare& share) { return share.held.*dimension; },
                   [&](OwnerShare& share) {
                     const bool is_new = share.evicted == nullptr;
                     if (plan.total().*dimension <= target.*dimension ||
                         (is_new && holders == kMaxEvictedHolders)) {
                       return false;
                     }
                     holders += is_new ? 1 : 0;
                     share.evicted = share.oldest;
                     return true;
                   });
}

void AddEvictions(const RemovalPlan& plan, v1::ExpireRequestsRecord& record) {
  for (const OwnerShare& share : plan.shares()) {
    if (share.evicted != nullptr) {
      v1::ExpireRequestsRecord::Eviction& eviction = *record.add_evictions();
      eviction.set_holder(share.id);
      eviction.set_below_offset(share.evicted->key.value() + 1);
      eviction.set_completed_ms(share.evicted->value.completed_ms);
    }
  }
}

}  // namespace

std::optional<v1::MetadataRecord> ExpireRequests(const RequestsImage& image,
                                                 const RequestRetention& retention,
                                                 const ExpiryOptions& options) {
  Amount total{image.count, image.bytes};
  if (options.added != nullptr) {
    total = {total.count + 1, total.bytes + StoredBytesOf(*options.added)};
  }
  const size_t slack = std::min(retention.max_count / kSlackDivisor, kMaxExpiredPerRecord / 2);
  Amount target = total;
  if (total.count > retention.max_count + slack) {
    target.count = retention.max_count;
  }
  if (total.bytes > retention.max_bytes) {
    target.bytes = retention.max_bytes - retention.max_bytes / kSlackDivisor;
  }
  if (target == total && options.aged_below == Offset(0)) {
    return std::nullopt;
  }
  v1::MetadataRecord record;
  v1::ExpireRequestsRecord& expiry = *record.mutable_expire_requests();
  RemovalPlan plan(image, options.added, total);
  plan.RemoveWhile([](const OwnerShare&) { return 0; },
                   [&](const OwnerShare& share) {
                     if (share.oldest->key >= options.aged_below) {
                       return false;
                     }
                     expiry.set_below_offset(share.oldest->key.value() + 1);
                     return true;
                   });
  EvictLargest(plan, &Amount::bytes, target);
  EvictLargest(plan, &Amount::count, target);
  AddEvictions(plan, expiry);
  if (expiry.below_offset() == 0 && expiry.evictions().empty()) {
    return std::nullopt;
  }
  return record;
}

bool MayBeForgotten(const RequestsImage& image, const RequestRetention& retention,
                    const UnknownRetry& retry) {
  if (retry.age_ms >= retention.max_age_ms - kTransitAllowanceMs) {
    return true;
  }
  const int64_t sent_ms = retry.wall_ms - retry.age_ms - kTransitAllowanceMs;
  const auto has_evicted = [&](RequestHolderId id) {
    const RequestHolder* holder = image.holders.Find(id);
    return holder != nullptr && holder->evicted_below > Offset(0) && holder->evicted_ms >= sent_ms;
  };
  return has_evicted(retry.holder) || has_evicted(kUnknownHolder);
}

}  // namespace kvorum
