#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "server/base/check.h"
#include "server/etcd/front/watch.h"
#include "server/metadata/tenants/keyspace.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::etcd {

// The events of one response of a watch, from its cursor on. A response has whole revisions unless
// it is a fragment, so it can have any size. It is therefore measured in slices first, and then
// encoded part by part. It holds no image in between.
class WatchEvents {
 public:
  // `watch` must outlive this object. `continued` is the revision of the preceding fragment, or 0.
  WatchEvents(const Watch& watch, size_t fragment_bytes,
              tenants::Revision continued = tenants::kNoRevision);

  // Returns true if the history still has all that the next step needs.
  bool CanRead(const tenants::Keyspace& keyspace) const;
  // Works until `budget` is used up. Returns true once the response's end is known.
  // REQUIRES: CanRead(keyspace).
  bool Measure(const tenants::Keyspace& keyspace, tenants::Work& budget);

  // These require that the response is measured.

  // Returns the cursor of the next response.
  tenants::Place end() const {
    KVORUM_CHECK(is_measured_, "the response of the watch {} has no end yet", watch_.serial);
    return end_;
  }
  bool is_fragment() const { return is_fragment_; }
  // Returns the last revision that the response covers.
  tenants::Revision revision() const {
    return continued_ != tenants::kNoRevision || is_fragment_ ? last_ : end().revision - 1;
  }
  // Returns the encoded size of the events that have not been taken.
  size_t size() const { return size_; }
  // Appends the next events, which can be none if `budget` ends first. REQUIRES: CanRead(keyspace).
  void TakePart(const tenants::Keyspace& keyspace, tenants::Work& budget, std::string& out);

 private:
  // Returns true if the response must end before an event of `bytes` in `revision`.
  bool IsFull(tenants::Revision revision, size_t bytes) const;

  const Watch& watch_;
  const size_t fragment_bytes_;
  const tenants::Revision continued_;
  tenants::Place end_;
  tenants::Revision last_;  // of the last event
  size_t revisions_ = 0;
  size_t size_ = 0;
  bool is_measured_ = false;
  bool is_fragment_ = false;
  std::string encoded_;                      // the first events, which are usually all
  std::optional<tenants::Place> unencoded_;  // the next event after those
};

}  // namespace kvorum::etcd
