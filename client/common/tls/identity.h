#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/common/text/value_parser.h"
#include "client/common/tls/certificate.h"
#include "client/common/tls/revocation.h"
#include "client/common/tls/stores.h"

namespace kvorum::tls {

// The paths of an identity's files.
struct IdentityFiles {
  std::string certificate;  // the leaf first, then the intermediate certificates
  std::string key;
  std::string authorities;  // the trusted CAs and their revocation lists
  // If this is set, the identity is read from these stores, and the paths only name them.
  std::optional<Stores> stores = std::nullopt;
};

// Returns the paths of tls.crt, tls.key and ca.crt in `directory`. Kubernetes and cert-manager use
// these names.
IdentityFiles FilesIn(const std::string& directory);
IdentityFiles FilesOf(const Stores& stores);

// The content of Kafka's stores. The first two are empty if there is no key store.
struct StoresAsPem {
  std::string certificate_pem;
  std::string key_pem;
  std::string authorities_pem;
};
// Reads and decrypts the stores in memory. An error names the property of the faulty store.
Reading<StoresAsPem> ReadStores(const Stores& stores);

// A process's certificate chain, the matching private key, and the CAs that it trusts.
struct Identity {
  // The first two are encoded again, so that TLS libraries read exactly what was checked, whatever
  // else the files contain.
  std::string certificate_pem;
  std::string key_pem;
  std::string authorities_pem;

  std::vector<Certificate> chain;        // never empty
  std::vector<Certificate> authorities;  // never empty
  Revocations revocations;
  bool is_key_open = false;   // the key file is world-readable
  bool follows_java = false;  // it comes from Kafka's stores

  const Certificate& leaf() const { return chain.front(); }
};

std::string ChainAsPem(const std::vector<Certificate>& chain);

// Returns a string that changes whenever one of the files is modified or replaced.
std::string StampOf(const IdentityFiles& files);

// Reads the files. Fails, naming the path, if a file is unreadable or malformed, there is no CA, or
// the key does not match the certificate. It does not check validity periods; use VerifyPeer.
Reading<Identity> ReadIdentity(const IdentityFiles& files);

// Returns true if `certificate` is valid for `host`, by the rules that apply to `own`.
bool NamesHost(const Identity& own, const Certificate& certificate, const std::string& host);

// Verifies `chain` as Verify does, against the CAs and the revocation lists of `own`.
Verification VerifyPeer(const Identity& own, const std::vector<Certificate>& chain, Role role,
                        Time now);

}  // namespace kvorum::tls
