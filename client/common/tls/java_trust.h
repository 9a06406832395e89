#pragma once

#include <string>
#include <vector>

#include "client/common/tls/certificate.h"

namespace kvorum::tls {

// Java's rules for certificates. They apply wherever the credentials come from Kafka's stores.

// Like Verify, with these differences:
// - The dates of a trusted certificate are ignored.
// - A peer's certificate that is itself trusted is accepted without further checks.
// - Every trusted CA with the issuer's name is tried.
// - Only the usages of the leaf count.
// - Certificate policies are enforced.
// Unlike Java, it refuses SHA-1 signatures and RSA keys below 2,048 bits, and it enforces the name
// constraints of a trusted CA.
Verification VerifyAsJava(const std::vector<Certificate>& chain,
                          const std::vector<Certificate>& authorities, Role role, Time now);

// Returns true if `certificate` is valid for `host`. Unlike gRPC, Java uses the common name if the
// certificate has only IP addresses or URIs as its alternative names, and it allows more wildcards.
bool CoversHostForJava(const Certificate& certificate, const std::string& host);

bool HasNameConstraints(const Certificate& certificate);

// Returns why a Java client would refuse a server, or an empty string. An empty `host` is not
// checked.
std::string FindServerRefusal(const std::vector<Certificate>& chain,
                              const std::vector<Certificate>& authorities, const std::string& host);

}  // namespace kvorum::tls
