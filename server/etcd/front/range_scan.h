#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "etcd/rpc.pb.h"
#include "server/etcd/front/response_parts.h"
#include "server/etcd/front/wire.h"
#include "server/metadata/tenants/keyspace.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::etcd {

// Evaluates one range at a place, in slices. It holds no image between them, and of the result only
// a pointer for each key.
class RangeScan {
 public:
  // `options` must outlive the scan, like the bounds of `range`.
  RangeScan(const etcdserverpb::RangeRequest& options, tenants::KeyRange range,
            tenants::Place place);

  tenants::Place place() const { return place_; }
  // Works until `budget` is used up. Returns true once the result is complete.
  // REQUIRES: CanReadAt(keyspace, place()).
  bool Step(const tenants::Keyspace& keyspace, tenants::Work& budget);

  const std::vector<tenants::KeyVersion>& keys() const { return keys_; }
  size_t held_bytes() const { return keys_.capacity() * sizeof(tenants::KeyVersion); }
  // Appends the keys as the field `field`, and gives them up.
  void MoveKeysTo(int field, ResponseParts& out);
  // Appends the fields `more` and `count` of a RangeResponse.
  void AppendTail(std::string& out) const;

 private:
  enum class Phase { kCollecting, kCounting, kCorrecting, kSorting, kDone };
  // How the keys get into the requested order.
  enum class Order {
    kForwards,
    kBackwards,  // descending keys up to a limit
    kReversed,   // all keys descending, which are faster to collect forwards
    kHeap,
  };

  static Order OrderOf(const etcdserverpb::RangeRequest& options);

  template <typename Reader>
  void Walk(const tenants::Keyspace& keyspace, tenants::Work& budget);
  // Returns false if no later key can be part of the result.
  bool Collect(const tenants::KeyVersion& version);
  // Chooses the cheaper way to count: walk the rest, or correct the present count.
  void BeginCounting(const tenants::Keyspace& keyspace);
  void Correct(const tenants::Keyspace& keyspace, tenants::Work& budget);
  void Sort(tenants::Work& budget);
  bool Passes(const tenants::KeyVersion& version) const;
  // Returns the cost of moving `version` through the heap.
  tenants::Work WorkOfSorting(const tenants::KeyVersion& version) const;
  bool Precedes(const tenants::KeyVersion& a, const tenants::KeyVersion& b) const;

  const etcdserverpb::RangeRequest& options_;
  const tenants::KeyRange range_;
  const tenants::Place place_;
  const Order order_;
  const wire::Detail detail_;
  Phase phase_ = Phase::kCollecting;
  std::string last_key_;  // that was visited
  std::vector<tenants::KeyVersion> keys_;
  size_t unsorted_ = 0;  // the size of the heap in `keys_`, or of their middle that is not reversed
  size_t bytes_ = 0;     // of `keys_`, encoded
  int64_t count_ = 0;
  bool has_more_ = false;
  tenants::Place next_correction_;
  tenants::Place corrections_end_;
};

}  // namespace kvorum::etcd
