#pragma once

#include <optional>
#include <span>

#include "client/common/tls/certificate.h"

namespace kvorum {

// The period in which a certificate is valid.
struct Validity {
  tls::Time not_before;
  tls::Time not_after;
};

inline Validity ValidityOf(const tls::Certificate& certificate) {
  return {.not_before = certificate.not_before, .not_after = certificate.not_after};
}

// Returns the period that ends first, or nullopt if neither is set.
inline std::optional<Validity> Earlier(const std::optional<Validity>& a,
                                       const std::optional<Validity>& b) {
  return !a.has_value() || (b.has_value() && b->not_after < a->not_after) ? b : a;
}

// Returns the validity of the certificate that expires first, or nullopt if there are none.
inline std::optional<Validity> FirstToExpireOf(std::span<const tls::Certificate> certificates) {
  std::optional<Validity> first;
  for (const tls::Certificate& certificate : certificates) {
    first = Earlier(first, ValidityOf(certificate));
  }
  return first;
}

}  // namespace kvorum
