#pragma once

#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// "1@c1:7401:<directory id>,2@c2:7401:<directory id>,…"; the same list on every node.
absl::StatusOr<std::vector<InitialVoter>> ParseInitialVoters(std::string_view text);

// Refuses a node or a directory that is there twice; puts the others in order of their ids. `what`
// names the list in the error.
absl::Status CheckAndSortVoters(std::string_view what, std::vector<InitialVoter>& voters);

}  // namespace kvorum
