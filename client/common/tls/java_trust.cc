#include "client/common/tls/java_trust.h"

#include <fmt/format.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>

#include "client/common/tls/openssl_handles.h"

namespace kvorum::tls {
namespace {

constexpr int kSecurityLevel = 2;  // 112 bits

int IgnoreAnchorDates(int is_valid, X509_STORE_CTX* context) {
  const int error = X509_STORE_CTX_get_error(context);
  const bool is_anchor =
      X509_STORE_CTX_get_error_depth(context) >= X509_STORE_CTX_get_num_untrusted(context);
  return is_anchor &&
                 (error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID)
             ? 1
             : is_valid;
}

void UseJavaRules(X509_STORE_CTX* context) {
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context), kSecurityLevel);
  X509_STORE_CTX_set_verify_cb(context, &IgnoreAnchorDates);
}

bool HasJavaUsages(X509* leaf, Role role) {
  const bool is_server = role == Role::kServer;
  const uint32_t purposes = XKU_ANYEKU | (is_server ? XKU_SSL_SERVER | XKU_SGC : XKU_SSL_CLIENT);
  const std::unique_ptr<ASN1_BIT_STRING, Freer<&ASN1_BIT_STRING_free>> netscape_type(
      static_cast<ASN1_BIT_STRING*>(
          X509_get_ext_d2i(leaf, NID_netscape_cert_type, nullptr, nullptr)));
  // OpenSSL returns all bits for an absent extension.
  return (X509_get_key_usage(leaf) & KU_DIGITAL_SIGNATURE) != 0 &&
         (X509_get_extended_key_usage(leaf) & purposes) != 0 &&
         (netscape_type == nullptr ||
          ASN1_BIT_STRING_get_bit(netscape_type.get(), is_server ? 1 : 0) == 1);
}

}  // namespace

Verification VerifyAsJava(const std::vector<Certificate>& chain,
                          const std::vector<Certificate>& authorities, Role role, Time now) {
  const Certificate& leaf = chain.front();
  if (std::ranges::any_of(authorities, [&](const auto& one) { return AreSame(one, leaf); })) {
    return {.refusal = "", .path = {leaf}};
  }
  if (!HasJavaUsages(leaf.parsed.get(), role)) {
    return {.refusal = fmt::format(R"(its usages do not include "digital signature" and "{} auth")",
                                   role == Role::kServer ? "server" : "client"),
            .path = {}};
  }
  Verification result = Verify(chain, authorities, role, now, &UseJavaRules);
  for (const Certificate& authority : authorities) {
    const auto names_it = [&](const Certificate& one) { return one.issuer == authority.subject; };
    if (!result.refusal.empty() && std::ranges::any_of(chain, names_it)) {
      Verification other = Verify(chain, {authority}, role, now, &UseJavaRules);
      if (other.refusal.empty()) {
        return other;
      }
    }
  }
  return result;
}

bool CoversHostForJava(const Certificate& certificate, const std::string& host) {
  if (CoversHost(certificate, host)) {
    return true;
  }
  const bool is_address = host.find(':') != std::string::npos ||
                          host.find_first_not_of("0123456789.") == std::string::npos;
  Certificate by_common_name = certificate;
  by_common_name.addresses.clear();
  by_common_name.uris.clear();
  return !is_address && CoversHost(by_common_name, host);
}

std::string FindServerRefusal(const std::vector<Certificate>& chain,
                              const std::vector<Certificate>& authorities,
                              const std::string& host) {
  if (chain.empty()) {
    return "it cannot be read";
  }
  if (!host.empty() && !CoversHostForJava(chain.front(), host)) {
    return "it does not name " + host;
  }
  return VerifyAsJava(chain, authorities, Role::kServer, std::chrono::system_clock::now()).refusal;
}

}  // namespace kvorum::tls
