#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "kvorum/v1/metadata.pb.h"

namespace kvorum {

inline constexpr std::string_view kOperation = "operation";
inline constexpr std::string_view kPrecondition = "precondition";

// What a whole transaction is told because of `fault` in its `part` number `index`: kOperation, or
// kPrecondition.
absl::Status RefuseTransaction(const v1::CommitRequest& request, std::string_view part, int index,
                               const absl::Status& fault);

}  // namespace kvorum
