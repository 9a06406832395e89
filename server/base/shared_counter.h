#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

namespace kvorum {

// A sum to which a worker adds while its owner reads it. Copies share the sum. Thread-safe.
class SharedCounter {
 public:
  void Add(int64_t amount) const { sum_->fetch_add(amount, std::memory_order_relaxed); }
  int64_t value() const { return sum_->load(std::memory_order_relaxed); }

 private:
  std::shared_ptr<std::atomic<int64_t>> sum_ = std::make_shared<std::atomic<int64_t>>(0);
};

}  // namespace kvorum
