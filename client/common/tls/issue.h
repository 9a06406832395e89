#pragma once

#include <string>
#include <vector>

#include "client/common/text/value_parser.h"
#include "client/common/tls/certificate.h"

namespace kvorum::tls {

// The name by which `kvorumd` recognizes a development CA.
inline constexpr char kDevelopmentAuthority[] = "Kvorum development CA";

// The contents of a new certificate. Common names are not validated.
struct CertificateOrder {
  std::vector<std::string> common_names;  // only tests use more than one
  std::vector<std::string> dns_names;     // wildcards such as "*.example.com" are allowed
  std::vector<std::string> addresses;
  std::vector<std::string> uris;
  bool is_authority = false;
  bool for_servers = true;
  bool for_clients = true;
  // Backdated by an hour to allow for clock skew.
  Time not_before = std::chrono::system_clock::now() - std::chrono::hours(1);
  Time not_after = std::chrono::system_clock::now() + std::chrono::days(90);
};

struct IssuedCertificate {
  std::string certificate_pem;
  std::string key_pem;  // P-256, without a passphrase
};

// Creates a key and a certificate signed by `issuer`, or self-signed if that is null. Fails on an
// invalid host name, address or URI. The issuer does not have to be a CA.
Reading<IssuedCertificate> Issue(const CertificateOrder& order, const IssuedCertificate* issuer);

// Adds `host` to the DNS names or the addresses. Returns false and adds nothing if it is neither.
bool AddHost(const std::string& host, CertificateOrder& order);

// Writes tls.crt, tls.key and ca.crt to `directory`, creating it if needed. Each file is replaced
// atomically. Returns an error message, or an empty string on success.
std::string SaveIdentity(const std::string& directory, const IssuedCertificate& identity,
                         const std::string& authorities_pem);

// Writes a file that is world-readable unless `is_secret` is true. Returns errors as SaveIdentity
// does.
std::string SaveText(const std::string& path, const std::string& text, bool is_secret);

}  // namespace kvorum::tls
