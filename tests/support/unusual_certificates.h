#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "client/common/tls/issue.h"

namespace kvorum::testing {

// Certificates and revocation lists that TestAuthority does not issue. A `folder` is a directory
// with tls.crt, tls.key and ca.crt.

// Returns a PEM list, signed by `issuer`, that revokes the first certificate of each PEM text.
std::string RevocationListOf(const tls::IssuedCertificate& issuer,
                             const std::vector<std::string>& certificate_pems,
                             tls::Time next_update = std::chrono::system_clock::now() +
                                                     std::chrono::days(7));

// Gives the certificate in `folder` a new key and signs it again with `digest`, such as "SHA1".
// `key_type` is "ED25519", a curve such as "P-521", or "RSA-" and the number of bits.
void Reissue(const std::string& folder, const tls::IssuedCertificate& issuer,
             const std::string& key_type, const std::string& digest = "SHA256");

// Returns a CA certificate that `issuer` has signed.
tls::IssuedCertificate IssueIntermediate(const tls::IssuedCertificate& issuer, tls::Time not_after);

// Replaces the certificate in `folder` with one for `name` and loopback from `intermediate`, which
// follows it in tls.crt.
void GiveBelow(const std::string& folder, const std::string& name,
               const tls::IssuedCertificate& intermediate);

// Returns the contents of tls.crt in `folder`.
std::string CertificateIn(const std::string& folder);

// Atomically appends `text` to ca.crt in `folder`.
void AppendToAuthorities(const std::string& folder, const std::string& text);

}  // namespace kvorum::testing
