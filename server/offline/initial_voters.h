#pragma once

#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// Parses "1@c1:7401:<directory id>,2@c2:7401:<directory id>,…", which must be the same on every
// node.
absl::StatusOr<std::vector<InitialVoter>> ParseInitialVoters(std::string_view text);

// Sorts the voters by id, and returns an error for a duplicate node or directory id. `what` names
// the list in the error.
absl::Status CheckAndSortVoters(std::string_view what, std::vector<InitialVoter>& voters);

}  // namespace kvorum
