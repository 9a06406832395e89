#pragma once

#include <cstddef>

#include "server/publish/encode_update.h"
#include "server/publish/subscriber_sink.h"

namespace kvorum::publish {

// Collects the updates of one message up to a size limit. It shares their bytes instead of copying.
class MessageBuilder {
 public:
  explicit MessageBuilder(size_t max_bytes) : max_bytes_(max_bytes) {}

  bool empty() const { return delivery_.empty(); }
  size_t bytes() const { return bytes_; }
  bool is_full() const { return bytes_ >= max_bytes_; }
  const Delivery& delivery() const { return delivery_; }

  // Adds `update` regardless of the limit. Use it for small updates that cannot wait.
  void Add(const EncodedUpdate& update) {
    bytes_ += update.bytes();
    update.AppendTo(delivery_);
  }
  // False if `update` must wait for the next message. The first always fits.
  bool AddIfItFits(const EncodedUpdate& update) {
    if (!empty() && bytes_ + update.bytes() > max_bytes_) {
      return false;
    }
    Add(update);
    return true;
  }

 private:
  size_t max_bytes_;
  size_t bytes_ = 0;
  Delivery delivery_;
};

}  // namespace kvorum::publish
