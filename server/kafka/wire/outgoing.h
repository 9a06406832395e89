#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::kafka {

// A part of an immutable buffer that many responses send without copying it.
struct SharedBytes {
  std::shared_ptr<const std::string> owner;
  std::string_view view;
};

inline size_t SizeOf(const std::vector<SharedBytes>& parts) {
  size_t size = 0;
  for (const SharedBytes& part : parts) {
    size += part.view.size();
  }
  return size;
}

// An encoded response, which consists of `own` with `shared` inserted at `shared_at`.
struct Outgoing {
  std::string own;
  size_t shared_at = 0;
  std::vector<SharedBytes> shared = {};
  bool is_read = false;  // its request changed nothing, so it may be dropped if memory is short

  // The result points into this object.
  std::vector<std::string_view> Parts() const {
    std::vector<std::string_view> parts;
    parts.reserve(shared.size() + 3);
    parts.push_back(std::string_view(own).substr(0, shared_at));
    for (const SharedBytes& part : shared) {
      parts.push_back(part.view);
    }
    parts.push_back(std::string_view(own).substr(shared_at));
    return parts;
  }

  std::string ToString() const {
    std::string bytes;
    for (const std::string_view part : Parts()) {
      bytes += part;
    }
    return bytes;
  }
};

}  // namespace kvorum::kafka
