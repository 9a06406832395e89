#include "client/common/tls/issue.h"

#include <fmt/format.h>
#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "client/common/file/atomic_file.h"
#include "client/common/tls/identity.h"
#include "client/common/tls/openssl_handles.h"

namespace kvorum::tls {
namespace {

constexpr int kSerialBits = 128;

bool IsHostName(std::string_view name) {
  constexpr size_t kMaxName = 253;
  constexpr size_t kMaxLabel = 63;
  if (name.starts_with("*.")) {
    name.remove_prefix(2);
  }
  if (name.empty() || name.size() > kMaxName) {
    return false;
  }
  for (size_t begin = 0; begin <= name.size();) {
    const size_t end = std::min(name.find('.', begin), name.size());
    const std::string_view label = name.substr(begin, end - begin);
    const bool is_plain = std::all_of(label.begin(), label.end(), [](unsigned char c) {
      return std::isalnum(c) != 0 || c == '-' || c == '_';
    });
    if (label.empty() || label.size() > kMaxLabel || !is_plain || label.starts_with('-')) {
      return false;
    }
    begin = end + 1;
  }
  return true;
}

bool IsUri(std::string_view text) {
  return text.find(':') != std::string_view::npos &&
         std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c < '\x7f'; });
}

using AddressHandle = std::unique_ptr<ASN1_OCTET_STRING, Freer<&ASN1_OCTET_STRING_free>>;

AddressHandle ParseAddress(const std::string& text) {
  AddressHandle address(a2i_IPADDRESS(text.c_str()));
  ERR_clear_error();
  return address;
}

// `names` takes ownership of `string`.
void AddName(GENERAL_NAMES* names, int type, ASN1_STRING* string) {
  GENERAL_NAME* name = GENERAL_NAME_new();
  GENERAL_NAME_set0_value(name, type, string);
  sk_GENERAL_NAME_push(names, name);
}

void AddText(GENERAL_NAMES* names, int type, const std::string& text) {
  ASN1_IA5STRING* string = ASN1_IA5STRING_new();
  ASN1_STRING_set(string, text.data(), static_cast<int>(text.size()));
  AddName(names, type, string);
}

// Adds the subject alternative names. Returns an error message for an invalid name, or an empty
// string. The names are built as objects, because OpenSSL's text syntax would read "a,URI:b" as two
// names.
std::string AddAlternativeNames(const CertificateOrder& order, X509* x509) {
  const NamesHandle names(GENERAL_NAMES_new());
  for (const std::string& name : order.dns_names) {
    if (!IsHostName(name) || ParseAddress(name) != nullptr) {
      return fmt::format("\"{}\" is not a host name", name);
    }
    AddText(names.get(), GEN_DNS, name);
  }
  for (const std::string& text : order.addresses) {
    AddressHandle address = ParseAddress(text);
    if (address == nullptr) {
      return fmt::format("\"{}\" is not an IP address", text);
    }
    AddName(names.get(), GEN_IPADD, address.release());
  }
  for (const std::string& uri : order.uris) {
    if (!IsUri(uri)) {
      return fmt::format("\"{}\" is not a URI", uri);
    }
    AddText(names.get(), GEN_URI, uri);
  }
  if (sk_GENERAL_NAME_num(names.get()) > 0) {
    X509_add1_ext_i2d(x509, NID_subject_alt_name, names.get(), /*crit=*/0, X509V3_ADD_DEFAULT);
  }
  return "";
}

void AddExtension(X509* x509, X509* issuer, int nid, const char* value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, x509, /*req=*/nullptr, /*crl=*/nullptr, /*flags=*/0);
  using ExtensionHandle = std::unique_ptr<X509_EXTENSION, Freer<&X509_EXTENSION_free>>;
  const ExtensionHandle extension(X509V3_EXT_conf_nid(nullptr, &context, nid, value));
  X509_add_ext(x509, extension.get(), /*loc=*/-1);
}

void AddUsages(const CertificateOrder& order, X509* x509, X509* issuer) {
  AddExtension(x509, issuer, NID_basic_constraints,
               order.is_authority ? "critical,CA:TRUE" : "critical,CA:FALSE");
  AddExtension(x509, issuer, NID_key_usage,
               order.is_authority ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature");
  if (!order.is_authority && (order.for_servers || order.for_clients)) {
    const bool are_both = order.for_servers && order.for_clients;
    AddExtension(
        x509, issuer, NID_ext_key_usage,
        are_both ? "serverAuth,clientAuth" : (order.for_servers ? "serverAuth" : "clientAuth"));
  }
  AddExtension(x509, issuer, NID_subject_key_identifier, "hash");
  AddExtension(x509, issuer, NID_authority_key_identifier, "keyid");
}

void SetSerial(X509* x509) {
  const std::unique_ptr<BIGNUM, Freer<&BN_free>> number(BN_new());
  BN_rand(number.get(), kSerialBits, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY);
  BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(x509));
}

void SetSubject(const CertificateOrder& order, X509* x509) {
  X509_NAME* subject = X509_get_subject_name(x509);
  for (const std::string& name : order.common_names) {
    // Unlike MBSTRING_UTF8, this type accepts any length and any character.
    X509_NAME_add_entry_by_NID(subject, NID_commonName, V_ASN1_UTF8STRING,
                               reinterpret_cast<const unsigned char*>(name.data()),
                               static_cast<int>(name.size()), /*loc=*/-1, /*set=*/0);
  }
}

IssuedCertificate ToPem(X509* x509, EVP_PKEY* key) {
  const BioHandle certificate(BIO_new(BIO_s_mem()));
  const BioHandle secret(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(certificate.get(), x509);
  PEM_write_bio_PKCS8PrivateKey(secret.get(), key, nullptr, nullptr, 0, nullptr, nullptr);
  return {TextOf(certificate), TextOf(secret)};
}

}  // namespace

Reading<IssuedCertificate> Issue(const CertificateOrder& order, const IssuedCertificate* issuer) {
  const KeyHandle key(EVP_EC_gen("P-256"));
  const X509Handle x509(X509_new());
  if (key == nullptr || x509 == nullptr) {
    return {{}, "OpenSSL cannot generate a key"};
  }
  KeyHandle issuer_key;
  std::shared_ptr<X509> issuer_x509;
  if (issuer != nullptr) {
    issuer_key = ReadKey(issuer->key_pem);
    const Reading<std::vector<Certificate>> parsed = ParseCertificates(issuer->certificate_pem);
    if (issuer_key == nullptr || !parsed.value.has_value()) {
      return {{}, "the issuer's key or certificate is invalid"};
    }
    issuer_x509 = parsed.value->front().parsed;
  }
  X509* const signer = issuer == nullptr ? x509.get() : issuer_x509.get();
  X509_set_version(x509.get(), X509_VERSION_3);
  SetSerial(x509.get());
  SetSubject(order, x509.get());
  X509_set_issuer_name(x509.get(), X509_get_subject_name(signer));
  ASN1_TIME_set(X509_getm_notBefore(x509.get()),
                std::chrono::system_clock::to_time_t(order.not_before));
  ASN1_TIME_set(X509_getm_notAfter(x509.get()),
                std::chrono::system_clock::to_time_t(order.not_after));
  X509_set_pubkey(x509.get(), key.get());
  AddUsages(order, x509.get(), signer);
  if (std::string fault = AddAlternativeNames(order, x509.get()); !fault.empty()) {
    return {{}, std::move(fault)};
  }
  if (X509_sign(x509.get(), issuer == nullptr ? key.get() : issuer_key.get(), EVP_sha256()) == 0) {
    ERR_clear_error();
    return {{}, "OpenSSL cannot sign the certificate"};
  }
  return {ToPem(x509.get(), key.get()), ""};
}

bool AddHost(const std::string& host, CertificateOrder& order) {
  if (ParseAddress(host) != nullptr) {
    order.addresses.push_back(host);
    return true;
  }
  std::string name = WithoutFinalDot(host);
  if (!IsHostName(name)) {
    return false;
  }
  order.dns_names.push_back(std::move(name));
  return true;
}

std::string SaveText(const std::string& path, const std::string& text, bool is_secret) {
  const mode_t mode = is_secret ? AtomicFile::kOwnerOnly : AtomicFile::kWorldReadable;
  return std::string(WriteAtomicFile(path, text, {.mode = mode}).message());
}

std::string SaveIdentity(const std::string& directory, const IssuedCertificate& identity,
                         const std::string& authorities_pem) {
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error) {
    return fmt::format("{}: {}", directory, error.message());
  }
  const IdentityFiles files = FilesIn(directory);
  std::string fault = SaveText(files.authorities, authorities_pem, /*is_secret=*/false);
  if (fault.empty()) {
    fault = SaveText(files.key, identity.key_pem, /*is_secret=*/true);
  }
  return fault.empty() ? SaveText(files.certificate, identity.certificate_pem, /*is_secret=*/false)
                       : fault;
}

}  // namespace kvorum::tls
