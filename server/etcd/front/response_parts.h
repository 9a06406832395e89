#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/etcd/front/wire.h"
#include "server/metadata/tenants/key_version.h"

namespace kvorum::etcd {

// A serialized response whose keys are encoded only when their part is sent. Until then, it holds
// a pointer for each.
class ResponseParts {
 public:
  static constexpr size_t kPartBytes = size_t{64} << 10;

  // A run of keys as a repeated field.
  struct Keys {
    int field = 0;
    std::optional<wire::Detail> detail;  // if absent, the field has only each key's bytes
    std::vector<tenants::KeyVersion> versions = {};
    size_t bytes = 0;  // encoded
  };

  // Returns the end of the response, for appending serialized fields.
  std::string& text() { return tail_; }
  // A part can end before, between and after the keys.
  void AppendKeys(Keys keys);
  void Append(ResponseParts other);
  void Prepend(std::string_view text);
  // Turns the response into the content of the message field `field`.
  void Wrap(int field);

  // Returns the number of bytes that have not been taken.
  size_t size() const { return pieces_bytes_ + tail_.size(); }
  // Returns about the memory that it holds, without the keys themselves.
  size_t held_bytes() const { return held_bytes_ + tail_.size(); }

  // Returns the next part, which has about `max_bytes` and at most `max_keys`.
  std::string Take(size_t max_bytes = kPartBytes, size_t max_keys = SIZE_MAX);

 private:
  struct Piece {
    std::string text;  // precedes the keys
    Keys keys;
  };

  std::list<Piece> pieces_;  // a list, so that each level of nesting takes O(1)
  std::string tail_;
  size_t pieces_bytes_ = 0;
  size_t held_bytes_ = 0;
  size_t next_key_ = 0;  // in the first piece
};

}  // namespace kvorum::etcd
