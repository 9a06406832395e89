#include "server/commands/entries/key_window.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/entries/entries_commands.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {

absl::Status ValidateKeyRange(const v1::KeyRange& range) {
  KVORUM_RETURN_IF_ERROR(ValidateEntryPrefix(range.namespace_(), range.prefix()));
  for (const std::string* bound : {&range.start(), &range.end()}) {
    // The bound after the longest key is one byte longer.
    if (bound->size() > kMaxEntryKeyBytes + 1 || !IsPrintableUtf8(*bound)) {
      return MakeError(ErrorReason::INVALID_KEY,
                       fmt::format("a bound of the range has {} bytes; use at most {} bytes of "
                                   "UTF-8 without control characters",
                                   bound->size(), kMaxEntryKeyBytes + 1));
    }
  }
  return absl::OkStatus();
}

// A key has no control characters, so the space is its lowest character.
std::string KeyAfter(std::string_view key) { return std::string(key) + ' '; }

std::string KeyAfterPrefix(std::string_view prefix) {
  std::string after(prefix);
  after.back() = static_cast<char>(static_cast<unsigned char>(after.back()) + 1);  // never 0xFF
  return after;
}

KeyWindow::KeyWindow(const v1::KeyRange& range)
    : name_space_(range.namespace_()), start_(range.prefix()) {
  RaiseStart(range.start());
  if (!range.prefix().empty()) {
    LowerEnd(KeyAfterPrefix(range.prefix()));
  }
  if (!range.end().empty()) {
    LowerEnd(range.end());
  }
}

void KeyWindow::RaiseStart(std::string start) {
  if (start > start_) {
    start_ = std::move(start);
  }
}

void KeyWindow::LowerEnd(std::string end) {
  if (!end_.has_value() || end < *end_) {
    end_ = std::move(end);
  }
}

}  // namespace kvorum
