#include "client/common/tls/go_trust.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>

namespace kvorum::tls {
namespace {

constexpr int kMinSecurityBits = 112;  // OpenSSL's level 2

void IgnoreUsages(X509_STORE_CTX* context) {
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context), /*auth_level=*/2);
}

// OpenSSL reports all usages for a certificate that does not restrict them.
bool AllowsGoClients(const Certificate& certificate) {
  return (X509_get_extended_key_usage(certificate.parsed.get()) & (XKU_SSL_CLIENT | XKU_ANYEKU)) !=
         0;
}

bool IsUsableAt(const Certificate& certificate, Time now) {
  X509* x509 = certificate.parsed.get();
  return certificate.not_before <= now && now <= certificate.not_after &&
         (X509_get_extension_flags(x509) & (EXFLAG_CRITICAL | EXFLAG_INVALID)) == 0 &&
         EVP_PKEY_get_security_bits(X509_get0_pubkey(x509)) >= kMinSecurityBits;
}

// OpenSSL takes a certificate for self-signed if it has its issuer's subject and no authority key
// identifier, and then never checks its signature.
bool HasIssuedNamesake(const Certificate& authority, const Certificate& leaf, Time now) {
  X509* issuer = authority.parsed.get();
  X509* issued = leaf.parsed.get();
  int signature_bits = 0;
  const bool has_issued =
      leaf.subject == leaf.issuer && leaf.issuer == authority.subject &&
      X509_check_ca(issuer) == 1 && X509_get_ext_by_NID(issuer, NID_name_constraints, -1) < 0 &&
      IsUsableAt(authority, now) && IsUsableAt(leaf, now) &&
      X509_get_signature_info(issued, nullptr, nullptr, &signature_bits, nullptr) == 1 &&
      signature_bits >= kMinSecurityBits && X509_verify(issued, X509_get0_pubkey(issuer)) == 1;
  ERR_clear_error();
  return has_issued;
}

}  // namespace

Verification VerifyClientAsGo(const std::vector<Certificate>& chain,
                              const std::vector<Certificate>& authorities, Time now) {
  Verification strict = Verify(chain, authorities, Role::kClient, now);
  if (strict.refusal.empty()) {
    return strict;
  }
  Verification lax = Verify(chain, authorities, Role::kClient, now, &IgnoreUsages);
  for (const Certificate& authority : authorities) {
    if (!lax.refusal.empty() && HasIssuedNamesake(authority, chain.front(), now)) {
      lax = {.refusal = "", .path = {chain.front(), authority}};
    }
  }
  return lax.refusal.empty() && std::ranges::all_of(lax.path, AllowsGoClients) ? lax : strict;
}

}  // namespace kvorum::tls
