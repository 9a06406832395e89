#include "tests/support/unusual_certificates.h"

#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <memory>

#include "client/common/tls/identity.h"
#include "client/common/tls/openssl_handles.h"
#include "server/base/check.h"

namespace kvorum::testing {
namespace {

using TimeHandle = std::unique_ptr<ASN1_TIME, tls::Freer<&ASN1_TIME_free>>;

TimeHandle Encode(tls::Time time) {
  return TimeHandle(ASN1_TIME_set(nullptr, std::chrono::system_clock::to_time_t(time)));
}

std::shared_ptr<X509> Parse(const std::string& pem) {
  return tls::ParseCertificates(pem).value.value().front().parsed;
}

tls::Identity Read(const std::string& folder) {
  return tls::ReadIdentity(tls::FilesIn(folder)).value.value();
}

void Save(const std::string& folder, const tls::IssuedCertificate& issued) {
  const std::string fault = tls::SaveIdentity(folder, issued, Read(folder).authorities_pem);
  KVORUM_CHECK(fault.empty(), "{}", fault);
}

tls::KeyHandle GenerateKey(const std::string& type) {
  if (type.starts_with("RSA-")) {
    return tls::KeyHandle(EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::stoul(type.substr(4))));
  }
  return tls::KeyHandle(type == "ED25519"
                            ? EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519")
                            : EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", type.c_str()));
}

}  // namespace

std::string RevocationListOf(const tls::IssuedCertificate& issuer,
                             const std::vector<std::string>& certificate_pems,
                             tls::Time next_update) {
  const std::unique_ptr<X509_CRL, tls::Freer<&X509_CRL_free>> list(X509_CRL_new());
  const TimeHandle issued_at = Encode(next_update - std::chrono::days(8));
  X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(Parse(issuer.certificate_pem).get()));
  X509_CRL_set1_lastUpdate(list.get(), issued_at.get());
  X509_CRL_set1_nextUpdate(list.get(), Encode(next_update).get());
  for (const std::string& pem : certificate_pems) {
    X509_REVOKED* entry = X509_REVOKED_new();
    X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(Parse(pem).get()));
    X509_REVOKED_set_revocationDate(entry, issued_at.get());
    X509_CRL_add0_revoked(list.get(), entry);
  }
  const int size = X509_CRL_sign(list.get(), tls::ReadKey(issuer.key_pem).get(), EVP_sha256());
  KVORUM_CHECK(size > 0, "cannot sign the revocation list");
  const tls::BioHandle pem(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509_CRL(pem.get(), list.get());
  return tls::TextOf(pem);
}

void Reissue(const std::string& folder, const tls::IssuedCertificate& issuer,
             const std::string& key_type, const std::string& digest) {
  const std::shared_ptr<X509> x509 = Read(folder).leaf().parsed;
  const tls::KeyHandle key = GenerateKey(key_type);
  KVORUM_CHECK(key != nullptr, "cannot generate a key of type {}", key_type);
  X509_set_pubkey(x509.get(), key.get());
  const int size = X509_sign(x509.get(), tls::ReadKey(issuer.key_pem).get(),
                             EVP_get_digestbyname(digest.c_str()));
  KVORUM_CHECK(size > 0, "cannot sign with {}", digest);
  const tls::BioHandle certificate(BIO_new(BIO_s_mem()));
  const tls::BioHandle secret(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(certificate.get(), x509.get());
  PEM_write_bio_PKCS8PrivateKey(secret.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  Save(folder, {tls::TextOf(certificate), tls::TextOf(secret)});
}

tls::IssuedCertificate IssueIntermediate(const tls::IssuedCertificate& issuer,
                                         tls::Time not_after) {
  return tls::Issue({.common_names = {"middle"}, .is_authority = true, .not_after = not_after},
                    &issuer)
      .value.value();
}

void GiveBelow(const std::string& folder, const std::string& name,
               const tls::IssuedCertificate& intermediate) {
  tls::IssuedCertificate issued =
      tls::Issue({.common_names = {name}, .dns_names = {"localhost"}, .addresses = {"127.0.0.1"}},
                 &intermediate)
          .value.value();
  issued.certificate_pem += intermediate.certificate_pem;
  Save(folder, issued);
}

std::string CertificateIn(const std::string& folder) { return Read(folder).certificate_pem; }

void AppendToAuthorities(const std::string& folder, const std::string& text) {
  const std::string fault = tls::SaveText(tls::FilesIn(folder).authorities,
                                          Read(folder).authorities_pem + text, /*is_secret=*/false);
  KVORUM_CHECK(fault.empty(), "{}", fault);
}

}  // namespace kvorum::testing
