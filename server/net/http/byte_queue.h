#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace kvorum::http {

// The unsent bytes of a response. It joins small pieces, and keeps large ones without a copy. An
// empty queue holds no buffers, because most watches are idle.
class ByteQueue {
 public:
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  void Push(std::string piece) {
    size_ += piece.size();
    if (!pieces_.empty() && pieces_.back().size() + piece.size() <= kJoinedBytes) {
      pieces_.back() += piece;
    } else if (!piece.empty()) {
      pieces_.push_back(std::move(piece));
    }
  }

  // Appends the first `count` bytes to `out` and removes them. REQUIRES: count <= size().
  void PopTo(std::string& out, size_t count) {
    size_ -= count;
    while (count > 0) {
      std::string& piece = pieces_[first_];
      const size_t taken = std::min(count, piece.size() - offset_);
      out.append(piece, offset_, taken);
      count -= taken;
      offset_ += taken;
      if (offset_ == piece.size()) {
        std::string().swap(piece);
        offset_ = 0;
        ++first_;
      }
    }
    if (2 * first_ >= pieces_.size()) {
      pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<ptrdiff_t>(first_));
      first_ = 0;
    }
  }

 private:
  static constexpr size_t kJoinedBytes = 4096;

  std::vector<std::string> pieces_;
  size_t first_ = 0;   // the pieces before it have been sent
  size_t offset_ = 0;  // of the first unsent byte in that piece
  size_t size_ = 0;
};

}  // namespace kvorum::http
