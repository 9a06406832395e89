#pragma once

#include <atomic>

namespace kvorum {

// A flag that can be set but never cleared. It lets deterministic code signal another thread.
// Thread-safe.
class OneWayFlag {
 public:
  void Set() { is_set_ = true; }
  bool is_set() const { return is_set_; }

 private:
  std::atomic<bool> is_set_{false};
};

}  // namespace kvorum
