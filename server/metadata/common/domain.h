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

// A domain is an image that holds all state of one area of the metadata. It is immutable once
// shared (as shared_ptr<const Image>) and usable on any thread; only an ImageDelta has a mutable
// image. It has a `Replay(record, offset)` for each of its record types. A record that cannot be
// applied indicates a corrupt log or a bug and aborts the process. Each record type also has a
// `ChangeOf(record)` that describes it for histories (thing_change.h).
template <typename Image>
concept Domain =
    std::default_initializable<Image> && std::copyable<Image> &&
    requires(const Image image, typename Image::Cursor cursor, v1::MetadataRecord record) {
      // The sum of a hash of each entity (entity_hash.h).
      { image.state_hash } -> std::convertible_to<uint64_t>;
      // Yields the records that rebuild the image, in a fixed order, for snapshots and streams.
      { image.Records() } -> std::same_as<typename Image::Cursor>;
      { cursor.Next(record) } -> std::same_as<bool>;
      // Returns one human-readable line for each entity.
      { image.ToText() } -> std::same_as<std::string>;
    };

// Identifies the entity that a record writes to, for WriteOptions.if_unchanged_since. An entity is
// as coarse as the data that a caller reads before it writes. A collision can cause a needless
// refusal but never a wrong acceptance. Each domain has an EntityOf for its record types.
using EntityId = uint64_t;

// A list of domains. Each<Part> is a tuple with one Part for each domain.
template <Domain... Images>
struct DomainList {
  template <template <typename> typename Part>
  using Each = std::tuple<Part<Images>...>;
};

// Turns an image that is a map back into records, by key. Borrows the image.
template <typename Map>
class MapCursor {
 public:
  // Fills `record` with the record that creates `entry`.
  using Write = void (*)(const typename Map::Entry& entry, v1::MetadataRecord& record);

  MapCursor(const Map& map, Write write) : next_(map.begin()), write_(write) {}

  // Sets `record` to the next record. Returns false at the end.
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
