#pragma once

#include <absl/status/status.h>

#include "server/config/security_settings.h"

namespace kvorum {

// Applies `limits` to every TLS context that this process creates from now on, because gRPC has no
// API for them. Call it before gRPC starts and before other threads read the environment.
absl::Status LimitTlsOfProcess(const tls::Limits& limits);

}  // namespace kvorum
