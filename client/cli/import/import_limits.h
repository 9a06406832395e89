#pragma once

#include <cstdint>
#include <limits>
#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// The limits of the target namespace. An import checks them first, because the controllers would
// reject it only after part of it was written.
struct ImportLimits {
  static constexpr int64_t kUnknown = std::numeric_limits<int64_t>::max();

  int64_t max_value_bytes = kMaxEntryValueSize;
  // The initial values are the controllers' defaults for a namespace.
  int64_t max_entries = 100'000;
  int64_t max_bytes = int64_t{64} << 20;
  // The growth that the limits of the whole store allow.
  int64_t free_entries = kUnknown;
  int64_t free_bytes = kUnknown;
};

// A limit is kUnknown if the caller may not see it.
Result<ImportLimits> FindImportLimits(const CommandContext& context, const std::string& name_space);

}  // namespace kvorum::client::cli
