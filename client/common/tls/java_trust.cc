#include "client/common/tls/java_trust.h"

#include <fmt/format.h>
#include <fnmatch.h>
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
  X509_VERIFY_PARAM* rules = X509_STORE_CTX_get0_param(context);
  X509_VERIFY_PARAM_set_auth_level(rules, kSecurityLevel);
  X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_POLICY_CHECK);
  X509_VERIFY_PARAM_add0_policy(rules, OBJ_nid2obj(NID_any_policy));
  X509_STORE_CTX_set_verify_cb(context, &IgnoreAnchorDates);
}

bool HasExtension(const Certificate& certificate, int kind) {
  return X509_get_ext_by_NID(certificate.parsed.get(), kind, -1) >= 0;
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

bool HasCriticalPolicyQualifier(const Certificate& certificate) {
  int is_critical = 0;
  const std::unique_ptr<CERTIFICATEPOLICIES, Freer<&CERTIFICATEPOLICIES_free>> policies(
      static_cast<CERTIFICATEPOLICIES*>(X509_get_ext_d2i(
          certificate.parsed.get(), NID_certificate_policies, &is_critical, nullptr)));
  for (int i = 0; is_critical == 1 && i < sk_POLICYINFO_num(policies.get()); ++i) {
    const POLICYINFO* policy = sk_POLICYINFO_value(policies.get(), i);
    if (OBJ_obj2nid(policy->policyid) != NID_any_policy &&
        sk_POLICYQUALINFO_num(policy->qualifiers) > 0) {
      return true;
    }
  }
  return false;
}

Verification VerifyPathAsJava(const std::vector<Certificate>& chain,
                              const std::vector<Certificate>& authorities, Role role, Time now) {
  Verification result = Verify(chain, authorities, role, now, &UseJavaRules);
  // Java reads policies from below the trusted CA, until a certificate has none.
  for (size_t i = result.path.size();
       i > 1 && HasExtension(result.path[i - 2], NID_certificate_policies); --i) {
    if (HasCriticalPolicyQualifier(result.path[i - 2])) {
      return {.refusal = "its chain has a critical policy with a qualifier", .path = {}};
    }
  }
  return result;
}

// In Java, a '*' matches any part of one label, in every label but the last.
bool MatchesJavaWildcards(std::string pattern, std::string host) {
  if (pattern.find('.', pattern.rfind('*')) == std::string::npos ||
      pattern.find_first_of("?[/") != std::string::npos) {
    return false;
  }
  std::ranges::replace(pattern, '.', '/');
  std::ranges::replace(host, '.', '/');
  return ::fnmatch(pattern.c_str(), host.c_str(), FNM_PATHNAME | FNM_CASEFOLD | FNM_NOESCAPE) == 0;
}

}  // namespace

bool HasNameConstraints(const Certificate& certificate) {
  return HasExtension(certificate, NID_name_constraints);
}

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
  Verification result = VerifyPathAsJava(chain, authorities, role, now);
  for (const Certificate& authority : authorities) {
    const auto names_it = [&](const Certificate& one) { return one.issuer == authority.subject; };
    if (!result.refusal.empty() && std::ranges::any_of(chain, names_it)) {
      Verification other = VerifyPathAsJava(chain, {authority}, role, now);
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
  std::vector<std::string> patterns = certificate.dns_names;
  if (patterns.empty() && !certificate.common_names.empty()) {
    patterns.push_back(certificate.common_names.back());
  }
  const auto matches = [&host](const std::string& pattern) {
    return pattern.find('\0') == std::string::npos &&
           MatchesJavaWildcards(pattern, WithoutFinalDot(host));
  };
  return !is_address &&
         (CoversHost(by_common_name, host) || std::ranges::any_of(patterns, matches));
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
