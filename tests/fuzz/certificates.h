#pragma once

#include <openssl/pem.h>

#include <string>
#include <string_view>

#include "client/common/tls/certificate.h"
#include "client/common/tls/openssl_handles.h"
#include "server/security/certificate_owner.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Checks the fields of a parsed certificate and the values derived from them.
inline std::string CertificateFault(const tls::Certificate& certificate) {
  constexpr std::time_t kNow = 4'102'444'800;  // 2100-01-01
  const tls::Time now = std::chrono::system_clock::from_time_t(kNow);
  const std::string refusal =
      tls::FindRefusal({certificate}, {certificate}, tls::Role::kServer, now);
  if (refusal.empty() && (certificate.not_after < now || now < certificate.not_before)) {
    return "accepted, and ended by its own words at " + tls::TimeText(certificate.not_after);
  }
  if (tls::EndsSoon(certificate, certificate.not_before) &&
      certificate.not_before < certificate.not_after) {
    return "ends as soon as it begins";
  }
  const Reading<CertificateOwner> owner = OwnerOf(certificate, {});
  if (!owner.value.has_value()) {
    return owner.why.empty() ? "belongs to nobody without a cause" : "";
  }
  return owner.value->principal == "User:" + certificate.common_names.front()
             ? ""
             : "belongs to somebody else";
}

// Checks the PEM parser, with `bytes` both as the PEM text and as the contents of one certificate.
inline std::string CertificatesFault(std::string_view bytes) {
  const tls::BioHandle wrapped(BIO_new(BIO_s_mem()));
  PEM_write_bio(wrapped.get(), PEM_STRING_X509, "",
                reinterpret_cast<const unsigned char*>(bytes.data()),
                static_cast<long>(bytes.size()));
  for (const std::string& pem : {std::string(bytes), tls::TextOf(wrapped)}) {
    const Reading<std::vector<tls::Certificate>> read = tls::ParseCertificates(pem);
    if (!read.value.has_value() && read.why.empty()) {
      return "refused without a cause";
    }
    for (const tls::Certificate& certificate :
         read.value.value_or(std::vector<tls::Certificate>())) {
      if (std::string fault = CertificateFault(certificate); !fault.empty()) {
        return fault;
      }
    }
  }
  return "";
}

}  // namespace kvorum::fuzz
