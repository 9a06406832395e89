#include "server/etcd/front/response_parts.h"

#include <algorithm>
#include <utility>

namespace kvorum::etcd {

void ResponseParts::AppendKeys(Keys keys) {
  pieces_bytes_ += tail_.size() + keys.bytes;
  held_bytes_ +=
      sizeof(Piece) + tail_.size() + keys.versions.capacity() * sizeof(tenants::KeyVersion);
  pieces_.push_back({std::exchange(tail_, {}), std::move(keys)});
}

void ResponseParts::Append(ResponseParts other) {
  if (other.pieces_.empty()) {
    tail_ += other.tail_;
    return;
  }
  other.Prepend(tail_);
  pieces_bytes_ += other.pieces_bytes_;
  held_bytes_ += other.held_bytes_;
  pieces_.splice(pieces_.end(), other.pieces_);
  tail_ = std::move(other.tail_);
}

void ResponseParts::Prepend(std::string_view text) {
  if (pieces_.empty()) {
    tail_.insert(0, text);
    return;
  }
  pieces_.front().text.insert(0, text);
  pieces_bytes_ += text.size();
  held_bytes_ += text.size();
}

void ResponseParts::Wrap(int field) {
  std::string prefix;
  wire::AppendLength(field, size(), prefix);
  Prepend(prefix);
}

std::string ResponseParts::Take(size_t max_bytes, size_t max_keys) {
  if (pieces_.empty()) {
    return std::exchange(tail_, {});
  }
  std::string part;
  part.reserve(std::min(size(), kPartBytes + kPartBytes / 8));
  for (; !pieces_.empty() && part.size() < max_bytes; pieces_.pop_front(), next_key_ = 0) {
    auto& [text, keys] = pieces_.front();
    part += std::exchange(text, {});
    for (; next_key_ < keys.versions.size(); ++next_key_, --max_keys) {
      if (part.size() >= max_bytes || max_keys == 0) {
        pieces_bytes_ -= part.size();
        return part;
      }
      // Releasing each key here spreads the cost of freeing them over the parts.
      const tenants::KeyVersion version = std::exchange(keys.versions[next_key_], {});
      if (keys.detail.has_value()) {
        wire::AppendKey(keys.field, version, *keys.detail, part);
      } else {
        wire::AppendBytes(keys.field, version.key(), part);
      }
    }
  }
  pieces_bytes_ -= part.size();
  if (pieces_.empty()) {
    part += std::exchange(tail_, {});
  }
  return part;
}

}  // namespace kvorum::etcd
