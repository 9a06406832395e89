#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "client/common/tls/identity.h"
#include "client/transport_security.h"

namespace kvorum::client::cli {

// The result of a TLS handshake made directly with OpenSSL. gRPC does not report why one fails.
struct Handshake {
  enum class Result {
    kAccepted,
    kUnreachable,
    kSilent,         // the server accepts connections but does not respond
    kNoTls,          // the server does not use TLS
    kServerRefused,  // we rejected the server's certificate
    kClientRefused,  // the server rejected us
  };
  Result result = Result::kUnreachable;
  std::string why;                      // empty if accepted; may quote the server's certificate
  std::string version;                  // such as "TLSv1.3"; empty if not negotiated
  std::vector<tls::Certificate> chain;  // the server's certificates, if any were received
};

// Connects to `endpoint` with `identity`, or without a certificate if that is null. The server's
// certificate must cover `server_name`, or the endpoint's host if that is empty. Gives up if the
// server does not respond for `timeout`. REQUIRES: SIGPIPE is ignored.
Handshake TryHandshake(const std::string& endpoint, const tls::Identity* identity,
                       const std::string& server_name, std::chrono::milliseconds timeout);

// Explains why TLS prevents calls to `endpoint` with `options`, which are empty for plaintext.
// Returns an empty string if TLS is not the problem or the endpoint is unreachable. Blocks for at
// most a few seconds.
std::string FindTlsTrouble(const std::string& endpoint, const TlsOptions& options);

}  // namespace kvorum::client::cli
