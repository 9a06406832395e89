#include "server/etcd/front/watch_events.h"

#include <algorithm>
#include <optional>

#include "etcd/rpc.pb.h"
#include "server/etcd/front/wire.h"
#include "server/metadata/tenants/range_reader.h"

namespace kvorum::etcd {
namespace {

constexpr size_t kRevisionsPerResponse = 1'000;
constexpr size_t kBytesPerResponse = size_t{1} << 20;

size_t BytesOfEvent(const tenants::Change& change, const Watch& watch) {
  return static_cast<size_t>(
      (change.after ? change.after.charged_bytes() : static_cast<int64_t>(change.key().size())) +
      (watch.with_previous ? change.before.charged_bytes() : 0));
}

// Finds the first revision from `from` on that changes the range, through the versions of its keys.
// Returns nullopt if that takes more than `max_steps`.
std::optional<tenants::Revision> FindNextChange(const tenants::Keyspace& keyspace,
                                                const tenants::KeyRange& range,
                                                tenants::Revision from, int64_t max_steps) {
  tenants::RangeReader reader(keyspace, range, {from, 0});
  tenants::Revision next = keyspace.revision() + 1;
  while (reader.steps() < max_steps && reader.Next()) {
    next = std::min(next, reader.next_change().value_or(tenants::Place{next, 0}).revision);
  }
  return reader.steps() < max_steps ? std::optional(next) : std::nullopt;
}

}  // namespace

WatchEvents FindEvents(const tenants::Keyspace& keyspace, const Watch& watch, int64_t& budget) {
  const int64_t slice = budget;
  WatchEvents found{.last = watch.cursor - 1};
  size_t revisions = 0;
  const tenants::Keyspace::Changes& changes = keyspace.changes();
  for (auto at = changes.lower_bound(tenants::Place{watch.cursor, 0}); at != changes.end(); ++at) {
    const tenants::Revision revision = at->key.revision;
    if (revision != found.last && found.last >= watch.cursor &&
        (budget <= 0 || revisions >= kRevisionsPerResponse || found.bytes >= kBytesPerResponse)) {
      // A watch of a few keys skips the changes of all others.
      if (found.events.empty()) {
        found.last =
            FindNextChange(keyspace, watch.range(), revision, slice).value_or(revision) - 1;
        budget -= slice;
      }
      return found;
    }
    found.last = revision;
    --budget;
    if (watch.Matches(at->value)) {
      revisions += found.events.empty() || found.events.back().revision != revision ? 1 : 0;
      found.events.push_back({revision, &at->value});
      found.bytes += BytesOfEvent(at->value, watch);
    }
  }
  found.last = keyspace.revision();
  return found;
}

std::vector<std::string> EncodeEvents(const WatchEvents& found, const Watch& watch,
                                      const std::string& head, size_t fragment_bytes) {
  std::vector<std::string> messages(1);
  messages.back().reserve(head.size() + std::min(found.bytes, fragment_bytes));
  messages.back() = head;
  for (const WatchEvents::Event& event : found.events) {
    if (watch.may_fragment && messages.back().size() > head.size() &&
        messages.back().size() + BytesOfEvent(*event.change, watch) >= fragment_bytes) {
      wire::AppendNumber(etcdserverpb::WatchResponse::kFragmentFieldNumber, 1, messages.back());
      messages.push_back(head);
    }
    wire::AppendEvent(event.revision, *event.change, watch.with_previous, messages.back());
  }
  return messages;
}

}  // namespace kvorum::etcd
