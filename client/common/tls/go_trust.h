#pragma once

#include <vector>

#include "client/common/tls/certificate.h"

namespace kvorum::tls {

// Verifies a client's chain as Verify does, but also accepts two kinds that Go accepts and cfssl
// issues: those with the usage "any", and a leaf that has the subject of its trusted CA.
Verification VerifyClientAsGo(const std::vector<Certificate>& chain,
                              const std::vector<Certificate>& authorities, Time now);

}  // namespace kvorum::tls
