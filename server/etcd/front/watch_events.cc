#include "server/etcd/front/watch_events.h"

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/etcd/front/response_parts.h"
#include "server/etcd/front/wire.h"
#include "server/metadata/tenants/range_reader.h"

namespace kvorum::etcd {
namespace {

// Walks the changes that a watch sends. After a run of others, it tries to find the next one
// through the versions of the watch's keys, so that a watch of a few keys skips a long history.
class EventFinder {
 public:
  EventFinder(const tenants::Keyspace& keyspace, const Watch& watch, tenants::Place from)
      : keyspace_(keyspace), watch_(watch), at_(keyspace.changes().lower_bound(from)) {}

  // Returns the place of the next change to examine.
  tenants::Place place() const {
    return at_ == keyspace_.changes().end() ? tenants::Place::After(keyspace_.revision())
                                            : at_->key;
  }

  // Moves to the next event. Returns null at the end of the history or of `budget`.
  const tenants::Change* Find(tenants::Work& budget) {
    for (int64_t misses = 0, next_skip = 4;
         budget > tenants::kNoWork && at_ != keyspace_.changes().end();) {
      budget -= tenants::WorkOfKey(at_->value.key());
      if (watch_.Matches(at_->value)) {
        return &at_->value;
      }
      ++at_;
      if (++misses == next_skip) {
        next_skip *= 2;
        Skip(tenants::kSkipAllowance + misses * tenants::kWorkOfItem, budget);
      }
    }
    return nullptr;
  }

  void Pass() { ++at_; }

 private:
  // Does nothing if the range's keys take more than `allowance`.
  void Skip(tenants::Work allowance, tenants::Work& budget) {
    const tenants::KeyRange range = watch_.range();
    tenants::RangeReader reader(keyspace_, range, place());
    tenants::Place next = tenants::Place::After(keyspace_.revision());
    while (reader.work() < allowance && reader.Next()) {
      next = std::min(next, reader.next_change().value_or(next));
    }
    budget -= reader.work();
    if (reader.work() < allowance) {
      at_ = keyspace_.changes().lower_bound(next);
    }
  }

  const tenants::Keyspace& keyspace_;
  const Watch& watch_;
  tenants::Keyspace::Changes::const_iterator at_;
};

}  // namespace

WatchEvents::WatchEvents(const Watch& watch, size_t fragment_bytes, tenants::Revision continued)
    : watch_(watch),
      fragment_bytes_(fragment_bytes),
      continued_(continued),
      end_(watch.cursor),
      last_(continued) {}

bool WatchEvents::CanRead(const tenants::Keyspace& keyspace) const {
  return (is_measured_ && !unencoded_.has_value()) ||
         tenants::CanReadAt(keyspace, unencoded_.value_or(end_));
}

bool WatchEvents::IsFull(tenants::Revision revision, size_t bytes) const {
  constexpr size_t kRevisionsPerResponse = 1'000;
  constexpr size_t kBytesPerResponse = size_t{1} << 20;
  if (watch_.may_fragment && size_ + bytes >= fragment_bytes_) {
    return true;
  }
  return revision != last_ && (continued_ != tenants::kNoRevision ||
                               revisions_ >= kRevisionsPerResponse || size_ >= kBytesPerResponse);
}

bool WatchEvents::Measure(const tenants::Keyspace& keyspace, tenants::Work& budget) {
  KVORUM_CHECK(CanRead(keyspace), "the watch {} measures trimmed changes", watch_.serial);
  if (is_measured_) {
    return true;
  }
  EventFinder finder(keyspace, watch_, end_);
  for (; const tenants::Change* change = finder.Find(budget); finder.Pass()) {
    const tenants::Place place = finder.place();
    const size_t bytes = wire::SizeOfEvent(place.revision, *change, watch_.with_previous);
    if (size_ > 0 && IsFull(place.revision, bytes)) {
      is_fragment_ = place.revision == last_;
      break;
    }
    revisions_ += std::exchange(last_, place.revision) != place.revision ? 1 : 0;
    size_ += bytes;
    if (size_ <= ResponseParts::kPartBytes) {
      wire::AppendEvent(place.revision, *change, watch_.with_previous, encoded_);
      budget -= tenants::WorkOfBytes(bytes);
    } else if (!unencoded_.has_value()) {
      unencoded_ = place;
    }
  }
  end_ = finder.place();
  is_measured_ = is_fragment_ || end_.revision != last_;
  return is_measured_;
}

void WatchEvents::TakePart(const tenants::Keyspace& keyspace, tenants::Work& budget,
                           std::string& out) {
  KVORUM_CHECK(is_measured_ && CanRead(keyspace),
               "the watch {} sends unmeasured or trimmed changes", watch_.serial);
  size_ -= encoded_.size();
  out += std::exchange(encoded_, {});
  if (!unencoded_.has_value()) {
    return;
  }
  EventFinder finder(keyspace, watch_, *unencoded_);
  for (; size_ > 0 && out.size() < ResponseParts::kPartBytes; finder.Pass()) {
    const tenants::Change* change = finder.Find(budget);
    if (change == nullptr) {
      break;
    }
    const size_t before = out.size();
    wire::AppendEvent(finder.place().revision, *change, watch_.with_previous, out);
    size_ -= out.size() - before;
    budget -= tenants::WorkOfBytes(out.size() - before);
  }
  unencoded_ = finder.place();
}

}  // namespace kvorum::etcd
