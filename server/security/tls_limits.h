#pragma once

#include <absl/status/status.h>
#include <openssl/ssl.h>

#include "client/common/tls/stores.h"

namespace kvorum {

// Applies `limits` to every TLS context that this process creates from now on, because gRPC has no
// API for them. Call it before gRPC starts and before other threads read the environment.
absl::Status LimitTlsOfProcess(const tls::Limits& limits);

// Replaces the limits of the process in one context. Returns false if OpenSSL refuses `limits`.
bool LimitTlsOfClient(const tls::Limits& limits, SSL_CTX* context);

}  // namespace kvorum
