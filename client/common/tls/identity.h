#pragma once

#include <string>
#include <vector>

#include "client/common/text/value_parser.h"
#include "client/common/tls/certificate.h"

namespace kvorum::tls {

// Where an identity lies.
struct IdentityFiles {
  std::string certificate;  // the leaf first, then those between it and its CA
  std::string key;
  std::string authorities;  // who is trusted
};

// tls.crt, tls.key and ca.crt of `directory`: the names of Kubernetes and cert-manager.
IdentityFiles FilesIn(const std::string& directory);

// What a process shows to others, and whom it trusts: texts that fit together. A value.
struct Identity {
  std::string certificate_pem;
  std::string key_pem;
  std::string authorities_pem;

  std::vector<Certificate> chain;        // never empty
  std::vector<Certificate> authorities;  // never empty
  bool is_key_open = false;              // the key's file may be read by everybody

  const Certificate& leaf() const { return chain.front(); }
};

// Another text whenever one of the files was changed or replaced.
std::string StampOf(const IdentityFiles& files);

// The files as they are now; or the path of the one that is of no use, and why: it cannot be read,
// is not what it should be, trusts nobody, or the key belongs to another certificate. Whether the
// certificates are valid today is another question: FindRefusal.
Reading<Identity> ReadIdentity(const IdentityFiles& files);

}  // namespace kvorum::tls
