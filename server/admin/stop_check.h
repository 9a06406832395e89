#pragma once

#include <string>

#include "server/admin/cluster_overview.h"
#include "server/observability/http_endpoint.h"

namespace kvorum {

// Answers /stopz for the controller with `directory_id`. The status is 503 if the quorum works, or
// can elect a leader, and would fail without this voter. It is always 200 with one or two voters,
// because waiting cannot make their stop safe. Blocks for at most a few seconds.
HttpEndpoint::Answer AnswerStopCheck(ClusterOverview& source, const std::string& directory_id);

}  // namespace kvorum
