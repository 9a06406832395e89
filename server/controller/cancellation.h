#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "absl/status/status.h"

namespace kvorum {

// Returns the status that ends a cancelled call. No client receives it.
inline absl::Status CallCancelled() { return absl::CancelledError("the call was cancelled"); }

// Tells the waits of a call that its caller has gone, so that they release what they hold. The
// listener creates it and posts Cancel to the node loop. Loop thread only. Deterministic.
class Cancellation {
 public:
  // Runs a callback if the call is cancelled while this object exists.
  class Watch {
   public:
    Watch() = default;
    // `cancellation` is null for a call that cannot be cancelled. The callback does not run if the
    // call is already cancelled, and it may destroy the watch.
    Watch(std::shared_ptr<Cancellation> cancellation, std::function<void()> on_cancel)
        : cancellation_(std::move(cancellation)) {
      if (cancellation_ != nullptr) {
        id_ = cancellation_->next_id_++;
        cancellation_->callbacks_.emplace(id_, std::move(on_cancel));
      }
    }
    Watch(Watch&& other) noexcept = default;
    Watch& operator=(Watch&& other) noexcept {
      std::swap(cancellation_, other.cancellation_);
      std::swap(id_, other.id_);
      return *this;
    }
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;
    ~Watch() {
      if (cancellation_ != nullptr) {
        cancellation_->callbacks_.erase(id_);
      }
    }

   private:
    std::shared_ptr<Cancellation> cancellation_;
    uint64_t id_ = 0;
  };

  bool is_cancelled() const { return is_cancelled_; }

  // REQUIRES: the caller holds a reference to this object.
  void Cancel() {
    is_cancelled_ = true;
    while (!callbacks_.empty()) {
      callbacks_.extract(callbacks_.begin()).mapped()();
    }
  }

 private:
  std::map<uint64_t, std::function<void()>> callbacks_;
  uint64_t next_id_ = 0;
  bool is_cancelled_ = false;
};

}  // namespace kvorum
