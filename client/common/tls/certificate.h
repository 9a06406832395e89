#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/text/value_parser.h"

struct x509_st;  // OpenSSL's X509
struct x509_store_ctx_st;

namespace kvorum::tls {

using Time = std::chrono::system_clock::time_point;

// A parsed certificate. Its strings are untrusted and must be sanitized before they are displayed.
struct Certificate {
  std::string subject;  // the whole name as in RFC 2253: "CN=broker-7,O=Example"
  std::string issuer;
  std::vector<std::string> common_names;  // in the certificate's order
  std::vector<std::string> dns_names;
  std::vector<std::string> addresses;  // "127.0.0.1", "::1"
  std::vector<std::string> uris;
  Time not_before;
  Time not_after;
  bool is_authority = false;
  // Both are true if the certificate does not restrict its usages.
  bool for_servers = false;
  bool for_clients = false;

  std::shared_ptr<x509_st> parsed;
};

// Parses the certificates of a PEM text in order, ignoring other content. Fails if there are none.
Reading<std::vector<Certificate>> ParseCertificates(std::string_view pem);

// Returns the fields of `x509`, and shares its ownership.
Certificate CertificateOf(x509_st* x509);

// Returns true if `certificate` is valid for `host`, which is a DNS name or an IP address.
bool CoversHost(const Certificate& certificate, const std::string& host);

// Returns "a.example" for the absolute name "a.example.", and any other host unchanged.
std::string WithoutFinalDot(const std::string& host);

bool AreSame(const Certificate& a, const Certificate& b);

// Returns a warning if common gRPC clients cannot connect to a server with this certificate's type
// of key, or an empty string.
std::string FindKeyWarning(const Certificate& certificate);

enum class Role { kServer, kClient };

struct Verification {
  std::string refusal;            // empty if the chain is valid
  std::vector<Certificate> path;  // from the leaf to a trusted CA; empty if there is no valid one
};

// Verifies `chain` (leaf first) against `authorities` for a peer in `role` at `now`. REQUIRES:
// `chain` is not empty. `set_rules` replaces OpenSSL's rules for that role.
Verification Verify(const std::vector<Certificate>& chain,
                    const std::vector<Certificate>& authorities, Role role, Time now,
                    void (*set_rules)(x509_store_ctx_st*) = nullptr);
// Returns only the refusal of Verify.
std::string FindRefusal(const std::vector<Certificate>& chain,
                        const std::vector<Certificate>& authorities, Role role, Time now);

// Returns true if the certificate has expired, or expires within a fifth of its lifetime or 14
// days, whichever is shorter.
bool EndsSoon(const Certificate& certificate, Time now);

// Formats a time as "2026-12-24 08:00 UTC".
std::string TimeText(Time time);

}  // namespace kvorum::tls
