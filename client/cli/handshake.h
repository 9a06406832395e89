#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "client/common/tls/identity.h"
#include "client/transport_security.h"

namespace kvorum::client::cli {

// What came of a TLS connection made by OpenSSL itself: gRPC tells only that there is none.
struct Handshake {
  enum class Result {
    kAccepted,
    kUnreachable,
    kSilent,         // the server takes connections, and says nothing
    kNoTls,          // it speaks something else
    kServerRefused,  // by us
    kClientRefused,  // by the server
  };
  Result result = Result::kUnreachable;
  std::string why;      // in words, which may be those of its certificate; empty: accepted
  std::string version;  // "TLSv1.3"; empty: it did not come so far
  std::vector<tls::Certificate> chain;  // of the server, as far as it was seen
};

// Connects to `endpoint` as `identity`, or as nobody if that is null, and looks for `server_name`,
// or the endpoint's host if that is empty, in the server's certificate. A server that falls silent
// is given up after `timeout`. REQUIRES: SIGPIPE is ignored.
Handshake TryHandshake(const std::string& endpoint, const tls::Identity* identity,
                       const std::string& server_name, std::chrono::milliseconds timeout);

// Why TLS keeps calls with `options`, or in plaintext if those are empty, from `endpoint`, in
// words; empty: it does not, or nobody is there. Blocks for some seconds at most.
std::string FindTlsTrouble(const std::string& endpoint, const TlsOptions& options);

}  // namespace kvorum::client::cli
