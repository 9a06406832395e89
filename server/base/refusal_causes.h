#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace kvorum {

// Why kvorumd exits with code 72. The causes have opposite remedies, which
// docs/operations/troubleshooting.md lists by name.
enum class RefusalCause : uint8_t {
  kNotFormatted,
  kForeignDirectory,
  kUnsafeDirectory,
  kDirectoryInUse,
  kNewerRelease,
  kDamagedIdentity,
  kCloned,
  kRolledBack,
  kUnfinishedRecovery,
  kVoterAsObserver,
  kExported,
  kImportObstacle,
  kMarkerDeleted,
  kEmptyBesideKraft,
  kKraftLeads,
  kReleaseUnsafe,
  kOtherVoters,
  kOldLevel,
  kOther,
};

// The names of the causes, in the same order. Scripts match them, so they are stable.
inline constexpr auto kRefusalCauseNames = std::to_array<std::string_view>(
    {"not_formatted", "foreign_directory", "unsafe_directory", "directory_in_use", "newer_release",
     "damaged_identity", "cloned", "rolled_back", "unfinished_recovery", "voter_as_observer",
     "exported", "import_obstacle", "marker_deleted", "empty_beside_kraft", "kraft_leads",
     "release_unsafe", "other_voters", "old_level", "other"});
static_assert(kRefusalCauseNames.size() == static_cast<size_t>(RefusalCause::kOther) + 1);

// Appends the name of `cause` to `message`, unless that names a cause already.
inline std::string WithCause(RefusalCause cause, std::string message) {
  constexpr std::string_view kPrefix = " [cause: ";
  if (message.find(kPrefix) == std::string::npos) {
    message.append(kPrefix).append(kRefusalCauseNames.at(static_cast<size_t>(cause))).append("]");
  }
  return message;
}

// Returns FailedPrecondition with a message that names `cause`.
inline absl::Status RefusalError(RefusalCause cause, const std::string& message) {
  return absl::FailedPreconditionError(WithCause(cause, message));
}

}  // namespace kvorum
