#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <tuple>

#include "kvorum/v1/record.pb.h"

namespace kvorum {
namespace v1 {
class ThingChange;
}

// What a domain is to the others: an image, which is all of its state. Immutable once shared (held
// as shared_ptr<const Image>); any thread. It has a `Replay(record, offset)` for each kind of
// record of its own; a record that can't apply means a corrupt log or a bug, and ends the process.
// Only an ImageDelta has an image that is not const. Beside it stands a `ChangeOf(record)` for each
// kind, which says for histories what the record did (thing_change.h).
template <typename Image>
concept Domain = std::default_initializable<Image> && std::copyable<Image> &&
    requires(const Image image, typename Image::Cursor cursor, v1::MetadataRecord record) {
  // The sum of a hash of each entity (entity_hash.h).
  { image.state_hash } -> std::convertible_to<uint64_t>;
  // The records that make the image of the empty one, in a fixed order: for snapshots and streams.
  { image.Records() } -> std::same_as<typename Image::Cursor>;
  { cursor.Next(record) } -> std::same_as<bool>;
  // A line for each entity, for people.
  { image.ToText() } -> std::same_as<std::string>;
};

// Names what records write to, as far as WriteOptions.if_unchanged_since tells it apart: coarse
// enough to be what a caller reads before it decides. Two that share one make a needless refusal,
// never a wrong acceptance. Each domain has an EntityOf for its kinds of records.
using EntityId = uint64_t;

// Names the domains; Each<Part> is a tuple with a Part of every one.
template <Domain... Images>
struct DomainList {
  template <template <typename> typename Part>
  using Each = std::tuple<Part<Images>...>;
};

// Turns an image that is a map back into records, by key. Borrows the image.
template <typename Map>
class MapCursor {
 public:
  // Makes `record` the one that creates `entry`.
  using Write = void (*)(const typename Map::Entry& entry, v1::MetadataRecord& record);

  MapCursor(const Map& map, Write write) : next_(map.begin()), write_(write) {}

  // Sets `record` to the next one; false at the end.
  bool Next(v1::MetadataRecord& record) {
    if (next_ == typename Map::const_iterator()) {
      return false;
    }
    write_(*next_, record);
    ++next_;
    return true;
  }

 private:
  typename Map::const_iterator next_;
  Write write_;
};

}  // namespace kvorum
