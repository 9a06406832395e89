#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server/kafka/kraft_files/import.h"
#include "server/kafka/take_over/kraft_controller.h"
#include "server/kafka/take_over/switch_directory.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

struct PreflightOptions {
  bool is_check = false;
  std::vector<std::string> broker_files = {};  // whose logins are tried
};

// The test that both `kvorumd kafka check` and `start` run after the import. It covers the stored
// configs, Java's options, the controller's own login and its surroundings, and adds its findings
// to the report. Once Kvorum runs the cluster, stored configs and surroundings are no obstacles.
// It blocks, and writes nothing. Returns the state of this controller, or of a member of the
// cluster that it joins.
v1::MoveState RunPreflight(const kafka::ControllerFile& file, const KraftAdmission& admission,
                           const PreflightOptions& options, kafka::ImportResult& imported);

// Runs the preflight, and returns the controller of `own`. Unless the directory has left KRaft
// already, an obstacle is an InvalidArgument error. `file` must outlive the result.
absl::StatusOr<std::unique_ptr<KraftController>> OpenAfterPreflight(
    const kafka::ControllerFile& file, OwnDirectory own, std::unique_ptr<KraftAdmission> admission);

}  // namespace kvorum
