#include "client/common/tls/certificate.h"

#include <arpa/inet.h>
#include <fmt/chrono.h>
#include <openssl/crypto.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/objects.h>
#include <openssl/pem.h>

#include <algorithm>
#include <array>
#include <utility>

#include "client/common/text/address_text.h"
#include "client/common/tls/openssl_handles.h"
#include "client/common/tls/pem_text.h"

namespace kvorum::tls {
namespace {

// OpenSSL frees its state at exit, when a gRPC thread may still be setting up a connection
// (grpc/grpc#38539). Only the first initialization can disable that, so this runs before main.
[[gnu::constructor]] void KeepOpenSslAtExit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

std::string TextOf(const ASN1_STRING* string) {
  unsigned char* utf8 = nullptr;
  const int size = ASN1_STRING_to_UTF8(&utf8, string);
  if (size < 0) {
    return "";
  }
  std::string text(reinterpret_cast<const char*>(utf8), static_cast<size_t>(size));
  OPENSSL_free(utf8);
  return text;
}

std::string TextOf(const X509_NAME* name) {
  const BioHandle bio(BIO_new(BIO_s_mem()));
  X509_NAME_print_ex(bio.get(), name, /*indent=*/0, XN_FLAG_RFC2253);
  return TextOf(bio);
}

std::string AddressText(const ASN1_OCTET_STRING* address) {
  const int size = ASN1_STRING_length(address);
  char text[INET6_ADDRSTRLEN] = "";
  if (size == sizeof(in_addr) || size == sizeof(in6_addr)) {
    ::inet_ntop(size == sizeof(in_addr) ? AF_INET : AF_INET6, ASN1_STRING_get0_data(address), text,
                sizeof(text));
  }
  return text;
}

void ReadAlternativeNames(const X509* x509, Certificate& certificate) {
  const NamesHandle names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(x509, NID_subject_alt_name, /*crit=*/nullptr, /*idx=*/nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {  // the count is -1 for null
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_DNS) {
      certificate.dns_names.push_back(TextOf(name->d.dNSName));
    } else if (name->type == GEN_URI) {
      certificate.uris.push_back(TextOf(name->d.uniformResourceIdentifier));
    } else if (name->type == GEN_IPADD) {
      certificate.addresses.push_back(AddressText(name->d.iPAddress));
    }
  }
}

Certificate ReadFacts(X509Handle x509) {
  Certificate certificate;
  const X509_NAME* subject = X509_get_subject_name(x509.get());
  certificate.subject = TextOf(subject);
  certificate.issuer = TextOf(X509_get_issuer_name(x509.get()));
  for (int i = -1; (i = X509_NAME_get_index_by_NID(subject, NID_commonName, i)) >= 0;) {
    certificate.common_names.push_back(
        TextOf(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, i))));
  }
  ReadAlternativeNames(x509.get(), certificate);
  certificate.not_before = TimeOf(X509_get0_notBefore(x509.get()));
  certificate.not_after = TimeOf(X509_get0_notAfter(x509.get()));
  certificate.is_authority = X509_check_ca(x509.get()) == 1;
  certificate.for_servers = X509_check_purpose(x509.get(), X509_PURPOSE_SSL_SERVER, /*ca=*/0) == 1;
  certificate.for_clients = X509_check_purpose(x509.get(), X509_PURPOSE_SSL_CLIENT, /*ca=*/0) == 1;
  certificate.parsed = std::shared_ptr<X509>(std::move(x509));
  return certificate;
}

// Returns true if a CA in `authorities` has the same name as the issuer of `certificate`.
bool IsNamesake(const X509* certificate, const std::vector<Certificate>& authorities) {
  const X509_NAME* issuer = X509_get_issuer_name(certificate);
  return std::any_of(authorities.begin(), authorities.end(), [&](const Certificate& authority) {
    return X509_NAME_cmp(X509_get_subject_name(authority.parsed.get()), issuer) == 0;
  });
}

// Describes a verification error, replacing the OpenSSL messages that are unclear.
std::string RefusalText(X509_STORE_CTX* context, const Certificate& leaf,
                        const std::vector<Certificate>& authorities, Role role) {
  const bool is_leaf = X509_STORE_CTX_get_error_depth(context) == 0;
  switch (const int error = X509_STORE_CTX_get_error(context)) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return is_leaf ? fmt::format("it has expired: it ended at {}", TimeText(leaf.not_after))
                     : "the certificate of its issuer has expired";
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return is_leaf ? fmt::format("it is not valid yet: it begins at {}; are the clocks right?",
                                   TimeText(leaf.not_before))
                     : "the certificate of its issuer is not valid yet; are the clocks right?";
    case X509_V_ERR_INVALID_PURPOSE:
      return fmt::format("its usages do not include \"{} auth\"",
                         role == Role::kServer ? "server" : "client");
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
      return "it is self-signed and is not a trusted CA";
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return IsNamesake(X509_STORE_CTX_get_current_cert(context), authorities)
                 ? "its CA has the name of a trusted one, but another key"
                 : "no trusted CA has issued it, or a certificate between the two is missing in "
                   "its file";
    case X509_V_ERR_INVALID_CA:
      return "its issuer is not a CA";
    default:
      return X509_verify_cert_error_string(error);
  }
}

// Returns the certificates of the path that `context` has verified.
std::vector<Certificate> PathOf(X509_STORE_CTX* context, const std::vector<Certificate>& chain,
                                const std::vector<Certificate>& authorities) {
  std::vector<Certificate> path;
  const STACK_OF(X509)* verified = X509_STORE_CTX_get0_chain(context);
  for (int i = 0; i < sk_X509_num(verified); ++i) {
    const auto is_it = [x509 = sk_X509_value(verified, i)](const Certificate& certificate) {
      return X509_cmp(certificate.parsed.get(), x509) == 0;
    };
    const auto sent = std::find_if(chain.begin(), chain.end(), is_it);
    path.push_back(
        sent != chain.end() ? *sent : *std::find_if(authorities.begin(), authorities.end(), is_it));
  }
  return path;
}

}  // namespace

Time TimeOf(const ASN1_TIME* time) {
  constexpr std::time_t kLast =
      std::chrono::duration_cast<std::chrono::seconds>(Time::max().time_since_epoch()).count();
  std::tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return std::chrono::system_clock::from_time_t(
      std::clamp<std::time_t>(::timegm(&parts), 0, kLast));
}

Reading<std::vector<Certificate>> ParseCertificates(std::string_view pem) {
  std::vector<Certificate> certificates;
  const std::string normalized = NormalizePem(pem);
  const BioHandle bio = ReaderOf(normalized);
  ERR_clear_error();
  while (X509Handle x509{PEM_read_bio_X509_AUX(bio.get(), nullptr, nullptr, nullptr)}) {
    certificates.push_back(ReadFacts(std::move(x509)));
  }
  const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  ERR_clear_error();
  if (!is_at_end) {
    return {{}, fmt::format("certificate {} in it is damaged", certificates.size() + 1)};
  }
  if (!certificates.empty()) {
    return {std::move(certificates), ""};
  }
  if (ReadKey(pem) != nullptr) {
    return {{}, "it holds a private key instead of certificates"};
  }
  if (pem.find_first_not_of(" \t\r\n") == std::string_view::npos) {
    return {{}, "it is empty; name a file that holds the certificate"};
  }
  return {{}, pem.starts_with('\x30') ? "it is DER; write it as PEM" : "it holds no certificate"};
}

Certificate CertificateOf(X509* x509) {
  X509_up_ref(x509);
  return ReadFacts(X509Handle(x509));
}

bool CoversHost(const Certificate& certificate, const std::string& host) {
  const std::string bare(BareHost(host));
  if (X509_check_ip_asc(certificate.parsed.get(), bare.c_str(), /*flags=*/0) == 1) {
    return true;
  }
  // Like gRPC, use the common name only if there are no subject alternative names.
  const bool has_names =
      !certificate.dns_names.empty() || !certificate.addresses.empty() || !certificate.uris.empty();
  const unsigned int flags = X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS |
                             (has_names ? unsigned{X509_CHECK_FLAG_NEVER_CHECK_SUBJECT} : 0U);
  const auto covers = [&](const std::string& name) {
    return X509_check_host(certificate.parsed.get(), name.data(), name.size(), flags, nullptr) == 1;
  };
  // Like gRPC, ignore a final dot in the host and in the certificate.
  const std::string name = WithoutFinalDot(bare);
  return !name.empty() && (covers(name) || covers(name + "."));
}

std::string WithoutFinalDot(const std::string& host) {
  return host.ends_with('.') ? host.substr(0, host.size() - 1) : host;
}

bool AreSame(const Certificate& a, const Certificate& b) {
  return X509_cmp(a.parsed.get(), b.parsed.get()) == 0;
}

std::string FindKeyWarning(const Certificate& certificate) {
  const EVP_PKEY* key = X509_get0_pubkey(certificate.parsed.get());
  const char* type = key == nullptr ? nullptr : EVP_PKEY_get0_type_name(key);
  std::string name = type == nullptr ? "unknown" : type;
  if (std::array<char, 64> group{};
      name == "EC" && EVP_PKEY_get_group_name(key, group.data(), group.size(), nullptr) == 1) {
    const char* nist = EC_curve_nid2nist(OBJ_txt2nid(group.data()));
    name = nist == nullptr ? group.data() : nist;
  }
  ERR_clear_error();
  if (name == "RSA" || name == "P-256" || name == "P-384") {
    return "";
  }
  return fmt::format(
      "its key type is {}, which gRPC clients built with BoringSSL, such as Python's grpcio, "
      "cannot connect to; use P-256, P-384 or RSA",
      name);
}

Verification Verify(const std::vector<Certificate>& chain,
                    const std::vector<Certificate>& authorities, Role role, Time now,
                    void (*set_rules)(X509_STORE_CTX*)) {
  const std::unique_ptr<X509_STORE, Freer<&X509_STORE_free>> store(X509_STORE_new());
  for (const Certificate& authority : authorities) {
    X509_STORE_add_cert(store.get(), authority.parsed.get());
  }
  // Like gRPC, allow a trusted CA that is not a root.
  X509_STORE_set_flags(store.get(), X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_TRUSTED_FIRST);
  const auto free_stack = [](STACK_OF(X509) * stack) { sk_X509_free(stack); };
  const std::unique_ptr<STACK_OF(X509), decltype(free_stack)> others(sk_X509_new_null());
  for (const Certificate& certificate : chain) {
    sk_X509_push(others.get(), certificate.parsed.get());
  }
  const std::unique_ptr<X509_STORE_CTX, Freer<&X509_STORE_CTX_free>> context(X509_STORE_CTX_new());
  X509_STORE_CTX_init(context.get(), store.get(), chain.front().parsed.get(), others.get());
  if (set_rules != nullptr) {
    set_rules(context.get());
  } else {
    X509_STORE_CTX_set_default(context.get(), role == Role::kServer ? "ssl_server" : "ssl_client");
  }
  X509_STORE_CTX_set_time(context.get(), /*flags=*/0, std::chrono::system_clock::to_time_t(now));
  const bool is_accepted = X509_verify_cert(context.get()) == 1;
  ERR_clear_error();
  if (!is_accepted) {
    return {.refusal = RefusalText(context.get(), chain.front(), authorities, role), .path = {}};
  }
  std::vector<Certificate> path = PathOf(context.get(), chain, authorities);
  // OpenSSL lets a trusted certificate sign if it merely has the usage for that. Version 1 cannot
  // mark a CA, so such roots stay valid, as in Java.
  if (path.size() > 1 &&
      (X509_get_extension_flags(path.back().parsed.get()) & (EXFLAG_CA | EXFLAG_V1)) == 0) {
    return {.refusal = "its issuer is not a CA", .path = {}};
  }
  return {.refusal = "", .path = std::move(path)};
}

std::string FindRefusal(const std::vector<Certificate>& chain,
                        const std::vector<Certificate>& authorities, Role role, Time now) {
  return Verify(chain, authorities, role, now).refusal;
}

bool EndsSoon(const Certificate& certificate, Time now) {
  constexpr std::chrono::hours kLongestNotice = std::chrono::days(14);
  const auto notice = std::min<Time::duration>((certificate.not_after - certificate.not_before) / 5,
                                               kLongestNotice);
  return certificate.not_after - now < notice;
}

std::string TimeText(Time time) {
  return fmt::format("{:%Y-%m-%d %H:%M} UTC",
                     fmt::gmtime(std::chrono::system_clock::to_time_t(time)));
}

}  // namespace kvorum::tls
