// The requests of DomainClient that use ranges, times to live and numbers of writes.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>

#include "tests/sim/domain_client.h"

namespace kvorum::sim {

v1::KeyRange DomainClient::DrawRange(const std::string& name_space) {
  v1::KeyRange range;
  range.set_namespace_(name_space);
  range.set_prefix(fmt::format("model/{}/", name_space));
  range.set_start(random_.OneIn(1, 3) ? Draw(range.prefix().c_str(), 3) : "");
  range.set_end(random_.OneIn(1, 3) ? Draw(range.prefix().c_str(), 4) : "");
  return range;
}

controller::Command DomainClient::DrawStoreWrite(const std::string& name_space,
                                                 const std::string& key) {
  if (random_.OneIn(1, 4)) {
    v1::DeleteEntriesRequest request;
    *request.mutable_range() = DrawRange(name_space);
    return request;
  }
  v1::PutExpiringEntryRequest request;
  request.set_namespace_(name_space);
  request.set_key(key);
  request.set_value(fmt::format("model value {}", ++values_));
  request.mutable_ttl()->set_seconds(random_.Between(1, 2));
  model_.store().OnExpiringValue(request.value(), std::chrono::seconds(request.ttl().seconds()));
  return request;
}

void DomainClient::DrawPrecondition(v1::CommitRequest& transaction) {
  const std::string name_space = random_.OneIn(1, 3) ? Draw("n", 3) : "";
  if (random_.OneIn(1, 4)) {
    v1::Precondition::EntryWrites& entry = *transaction.add_preconditions()->mutable_entry_writes();
    entry.set_namespace_(name_space);
    entry.set_key(fmt::format("model/{}/{}", name_space, random_.Below(4)));
    entry.set_write_count(model_.model().WritesOf(name_space, entry.key()) + random_.Between(0, 1));
    return;
  }
  // The list was read at an earlier commit, so its range has often changed since.
  const auto& batches = world_.ghost.batches();
  if (batches.empty()) {
    return;
  }
  const size_t age = random_.Below(std::min<size_t>(batches.size(), 200));
  const MetadataImage& image = *batches[batches.size() - 1 - age].image;
  const v1::KeyRange range = DrawRange(name_space);
  v1::ListEntriesRequest list;
  list.set_namespace_(name_space);
  list.set_prefix(range.prefix());
  list.mutable_selection()->set_start(range.start());
  list.mutable_selection()->set_end(range.end());
  list.mutable_selection()->set_reverse(random_.OneIn(1, 2));
  list.mutable_selection()->set_limit(static_cast<int32_t>(random_.Below(4)));
  v1::RangeState& seen = *transaction.add_preconditions()->mutable_range();
  seen = Query(QueryContext{image}, list).value().state();
  seen.mutable_position()->set_generation(world_.generation);
  seen.mutable_position()->set_offset(image.provenance().end_offset.value());
}

}  // namespace kvorum::sim
