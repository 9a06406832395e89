#pragma once

#include <string>

#include "kvorum/v1/cluster.pb.h"
#include "kvorum/v1/diagnosis.pb.h"
#include "server/config/server_config.h"

namespace kvorum {

// Builds the DiagnosisService response of controller `self`. `metrics` is the current content of
// its /metrics. Thread-safe.
v1::DiagnoseResponse Diagnose(const ServerConfig& config, const v1::DescribeNodeResponse& self,
                              std::string metrics);

}  // namespace kvorum
