#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "kvorum/v1/entry.pb.h"
#include "server/metadata/entries/entries_image.h"

namespace kvorum {

// Returns INVALID_KEY unless the namespace, the prefix and the bounds are valid.
absl::Status ValidateKeyRange(const v1::KeyRange& range);

// Returns the least possible key above `key`. It is valid as a bound of a range.
std::string KeyAfter(std::string_view key);
// Returns the least text above all keys that begin with `prefix`. REQUIRES: `prefix` is valid UTF-8
// and not empty.
std::string KeyAfterPrefix(std::string_view prefix);

// A range of keys as a half-open interval.
class KeyWindow {
 public:
  // REQUIRES: ValidateKeyRange(range).
  explicit KeyWindow(const v1::KeyRange& range);

  // These can only narrow the window.
  void RaiseStart(std::string start);
  void LowerEnd(std::string end);

  // The result points into this window.
  EntryKey start() const { return {name_space_, start_}; }
  bool Contains(const EntryKey& key) const {
    return key.name_space == name_space_ && key.key >= start_ &&
           (!end_.has_value() || key.key < *end_);
  }

 private:
  std::string name_space_;
  std::string start_;
  std::optional<std::string> end_;
};

}  // namespace kvorum
