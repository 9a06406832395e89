#pragma once

#include "client/common/health/voter_health.h"
#include "kvorum/v1/overview.pb.h"
#include "kvorum/v1/quorum.pb.h"

namespace kvorum::health {

// Returns true if the faults of a process explain why it is missing from the quorum.
inline bool IsDisabled(const v1::ProcessHealth& process) {
  return process.directory_deleted() || !process.stuck_loops().empty();
}

// Adds the faults that the controllers report about their own processes, in `view` or in
// `contacts`. All but lost audit lines make a healthy quorum degraded.
void AssessProcesses(const v1::DescribeQuorumResponse& view, const Contacts& contacts,
                     v1::HealthReport& report);

// Adds a problem if the declared standby does not keep up, which makes a healthy quorum degraded.
// `leader` is the active controller's answer.
void AssessStandby(const v1::DescribeQuorumResponse& leader, const Contacts& contacts,
                   v1::HealthReport& report);

}  // namespace kvorum::health
