#include "client/common/tls/revocation.h"

#include <fmt/format.h>
#include <openssl/asn1.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <utility>

#include "client/common/tls/openssl_handles.h"
#include "client/common/tls/pem_text.h"

namespace kvorum::tls {
namespace {

using ListHandle = std::unique_ptr<X509_CRL, Freer<&X509_CRL_free>>;

bool HasSigned(const Certificate& issuer, X509_CRL* list) {
  const X509* x509 = issuer.parsed.get();
  return X509_NAME_cmp(X509_get_subject_name(x509), X509_CRL_get_issuer(list)) == 0 &&
         X509_CRL_verify(list, X509_get0_pubkey(x509)) == 1;
}

RevocationList ReadFacts(ListHandle list, const Certificate& issuer) {
  const ASN1_TIME* next = X509_CRL_get0_nextUpdate(list.get());
  return {.issuer = issuer,
          .this_update = TimeOf(X509_CRL_get0_lastUpdate(list.get())),
          .next_update = next == nullptr ? std::nullopt : std::optional(TimeOf(next)),
          .parsed = std::shared_ptr<X509_CRL>(std::move(list))};
}

bool IsListed(X509_CRL* list, const Certificate& certificate) {
  X509_REVOKED* entry = nullptr;
  return X509_CRL_get0_by_cert(list, &entry, certificate.parsed.get()) == 1;
}

// The signatures matter because two CAs can share a name and use the same serial numbers.
bool IsRevoked(const Certificate& certificate, const Certificate& issuer,
               const Revocations& revocations) {
  const auto by_known_ca = [&](const RevocationList& list) {
    return IsListed(list.parsed.get(), certificate) &&
           X509_verify(certificate.parsed.get(), X509_get0_pubkey(list.issuer.parsed.get())) == 1;
  };
  const auto by_issuer = [&](const std::shared_ptr<X509_CRL>& list) {
    return IsListed(list.get(), certificate) && HasSigned(issuer, list.get());
  };
  const bool is_revoked = std::ranges::any_of(revocations.lists, by_known_ca) ||
                          std::ranges::any_of(revocations.other_lists, by_issuer);
  ERR_clear_error();
  return is_revoked;
}

}  // namespace

Revocations ParseRevocations(std::string_view pem, const std::vector<Certificate>& issuers) {
  Revocations found;
  const std::string normalized = NormalizePem(pem);
  const BioHandle bio = ReaderOf(normalized);
  ERR_clear_error();
  int count = 0;
  while (ListHandle list{PEM_read_bio_X509_CRL(bio.get(), nullptr, nullptr, nullptr)}) {
    ++count;
    const auto issuer = std::find_if(issuers.begin(), issuers.end(), [&](const Certificate& one) {
      return HasSigned(one, list.get());
    });
    ERR_clear_error();
    if (issuer != issuers.end()) {
      found.lists.push_back(ReadFacts(std::move(list), *issuer));
    } else {
      found.other_lists.emplace_back(std::move(list));
    }
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
    found.fault = fmt::format("revocation list {} is damaged", count + 1);
  } else if (pem.find(char{V_ASN1_OBJECT}) != std::string_view::npos) {
    // Every DER list contains this tag, and no text does. The PEM parser skips it silently.
    found.fault =
        "it contains binary data; convert a revocation list to PEM with openssl crl -inform DER";
  }
  ERR_clear_error();
  return found;
}

std::string FindRevoked(const std::vector<Certificate>& path, const Revocations& revocations) {
  for (size_t i = 0; i < path.size(); ++i) {
    const Certificate& certificate = path[i];
    if (IsRevoked(certificate, path[std::min(i + 1, path.size() - 1)], revocations)) {
      return i == 0 ? "it has been revoked"
                    : fmt::format("the certificate of its issuer {} has been revoked",
                                  certificate.subject);
    }
  }
  return "";
}

}  // namespace kvorum::tls
