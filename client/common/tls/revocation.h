#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/tls/certificate.h"

struct X509_crl_st;  // OpenSSL's X509_CRL

namespace kvorum::tls {

// A certificate revocation list (RFC 5280) whose signature has been verified.
struct RevocationList {
  Certificate issuer;
  Time this_update;
  std::optional<Time> next_update;

  std::shared_ptr<X509_crl_st> parsed;
};

struct Revocations {
  std::vector<RevocationList> lists;
  // The lists of unknown CAs. One applies if a peer presents its issuer as an intermediate CA.
  std::vector<std::shared_ptr<X509_crl_st>> other_lists;
  std::string fault;  // why `lists` is incomplete, or empty
};

// Parses the revocation lists of a PEM text, ignoring other blocks. `issuers` are the known CAs.
Revocations ParseRevocations(std::string_view pem, const std::vector<Certificate>& issuers);

// Returns which certificate of `path` (leaf first) is revoked, or an empty string if none is. A
// list stays in effect after its `next_update`, and a CA without a list has revoked nothing, so
// that a late list does not lock out every peer.
std::string FindRevoked(const std::vector<Certificate>& path, const Revocations& revocations);

}  // namespace kvorum::tls
