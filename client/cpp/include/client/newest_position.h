#pragma once

#include <mutex>
#include <optional>

#include "kvorum/v1/common.pb.h"

namespace kvorum::client {

// The newest of the log positions that responses have reported. Thread-safe.
class NewestPosition {
 public:
  // Ignores an unset position. A position of another generation always replaces the known one,
  // which may not exist in a recovered cluster.
  void Note(const v1::Position& position) {
    if (position.generation() == 0) {
      return;
    }
    const std::scoped_lock lock(mutex_);
    if (!newest_.has_value() || newest_->generation() != position.generation() ||
        newest_->offset() < position.offset()) {
      newest_ = position;
    }
  }

  std::optional<v1::Position> Get() const {
    const std::scoped_lock lock(mutex_);
    return newest_;
  }

 private:
  mutable std::mutex mutex_;
  std::optional<v1::Position> newest_;  // guarded by mutex_
};

}  // namespace kvorum::client
