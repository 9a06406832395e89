#pragma once

#include <string>
#include <vector>

#include "client/common/text/value_parser.h"
#include "client/common/tls/certificate.h"

namespace kvorum::tls {

// By which `kvorumd` knows that a CA is for development.
inline constexpr char kDevelopmentAuthority[] = "Kvorum development CA";

// What a new certificate is to say. Common names are taken as they are.
struct CertificateOrder {
  std::vector<std::string> common_names;  // one, unless somebody tests what others make of two
  std::vector<std::string> dns_names;     // "*.example.com" is one, too
  std::vector<std::string> addresses;
  std::vector<std::string> uris;
  bool is_authority = false;
  bool for_servers = true;
  bool for_clients = true;
  // An hour ago, for clocks that differ.
  Time not_before = std::chrono::system_clock::now() - std::chrono::hours(1);
  Time not_after = std::chrono::system_clock::now() + std::chrono::days(90);
};

struct IssuedCertificate {
  std::string certificate_pem;
  std::string key_pem;  // P-256, without a passphrase
};

// A new key and its certificate, signed by `issuer`, or by itself if that is null. Refused: what is
// no host name, address or URI. Anybody may be the issuer, also who is no authority.
Reading<IssuedCertificate> Issue(const CertificateOrder& order, const IssuedCertificate* issuer);

// Adds `host` to the names or to the addresses. False: it is neither, and nothing is added.
bool AddHost(const std::string& host, CertificateOrder& order);

// Writes tls.crt, tls.key and ca.crt to `directory`, which is made unless it is there. What other
// processes read is the old text of a file or the new one, never a part. Returns what went wrong;
// empty: nothing.
std::string SaveIdentity(const std::string& directory, const IssuedCertificate& identity,
                         const std::string& authorities_pem);

// Writes a file that others may read, or its owner only. Returns as above.
std::string SaveText(const std::string& path, const std::string& text, bool is_secret);

}  // namespace kvorum::tls
