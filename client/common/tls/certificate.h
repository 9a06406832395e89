#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/text/value_parser.h"

struct x509_st;  // OpenSSL's X509

namespace kvorum::tls {

using Time = std::chrono::system_clock::time_point;

// What a certificate says. Its texts are its issuer's: none is fit to be shown as it is. A value.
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
  // One that says nothing of its usages is for all.
  bool for_servers = false;
  bool for_clients = false;

  std::shared_ptr<x509_st> parsed;
};

// The certificates of a PEM text in its order, one at least. Whatever stands between them is left
// out.
Reading<std::vector<Certificate>> ParseCertificates(std::string_view pem);

// Whether clients that call `host`, a name or an address, accept `certificate` as that server's.
bool CoversHost(const Certificate& certificate, const std::string& host);

enum class Role { kServer, kClient };

// Why somebody who trusts `authorities` refuses `chain`, the leaf first, from a peer in `role` at
// `now`; empty: it is accepted. REQUIRES: chain is not empty.
std::string FindRefusal(const std::vector<Certificate>& chain,
                        const std::vector<Certificate>& authorities, Role role, Time now);

// Less than a fifth of its life is left, or it has ended; 14 days at most.
bool EndsSoon(const Certificate& certificate, Time now);

// "2026-12-24 08:00 UTC".
std::string TimeText(Time time);

}  // namespace kvorum::tls
