#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "kvorum/v1/metadata.pb.h"

namespace kvorum {

inline constexpr std::string_view kOperation = "operation";
inline constexpr std::string_view kPrecondition = "precondition";

// Returns the error for a whole transaction that failed with `fault`. `part` is kOperation or
// kPrecondition, and `index` is the index of that part.
absl::Status RefuseTransaction(const v1::CommitRequest& request, std::string_view part, int index,
                               const absl::Status& fault);

}  // namespace kvorum
