#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "server/bootstrap/first_state_source.h"
#include "server/kafka/properties/controller_file.h"
#include "server/kafka/take_over/switch_directory.h"

// The rules for `kvorumctl kafka recover` and `cluster init --from-backup` on a controller that
// runs in KRaft's directory. They may replace a cluster that the controllers have founded
// automatically.
namespace kvorum {

enum class RecoveryPermission : uint8_t {
  kRefused,
  kUnknown,  // the founded cluster's log has records that are not applied yet
  kAllowed,
};

// Implements FirstStateSource::Check for the controller whose status is `own`.
absl::StatusOr<FirstStateSource::Verdict> CheckRecovery(const SuppliedState& state,
                                                        const kafka::ControllerFile& file,
                                                        const v1::MoveStatus& own,
                                                        RecoveryPermission permission);

// Stores the backup of `state` for peers to download, and returns the first state that names it.
absl::StatusOr<v1::FirstState> StoreRecovery(const SuppliedState& state,
                                             const kafka::SwitchDirectory& directory);

}  // namespace kvorum
