#pragma once

#include "client/common/tls/certificate.h"

namespace kvorum::rpc {

// The period in which a certificate is valid.
struct Validity {
  tls::Time not_before;
  tls::Time not_after;
};

inline Validity ValidityOf(const tls::Certificate& certificate) {
  return {.not_before = certificate.not_before, .not_after = certificate.not_after};
}

}  // namespace kvorum::rpc
