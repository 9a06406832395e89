#pragma once

#include <string>

#include "kvorum/v1/cluster.pb.h"
#include "kvorum/v1/diagnosis.pb.h"
#include "server/config/server_config.h"

namespace kvorum {

// What the controller `self` answers to DiagnosisService; `metrics`: what its /metrics says now.
// Any thread.
v1::DiagnoseResponse Diagnose(const ServerConfig& config, const v1::DescribeNodeResponse& self,
                              std::string metrics);

}  // namespace kvorum
