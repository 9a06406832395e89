#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/tls/identity.h"
#include "server/base/mutex.h"
#include "server/security/certificate_folder.h"
#include "server/security/validity.h"

namespace kvorum {

// The certificates of a peer, which are verified again whenever the result may have changed. A
// handshake is not enough, because a connection can outlive a certificate or its revocation.
// Thread-safe.
class PeerChain {
 public:
  // Changes how a client is verified.
  struct Rules {
    bool follows_go;  // see tls::VerifyClientAsGo
    // If not null, these replace the folder's CAs and revocation lists. They need `follows_go`.
    std::shared_ptr<const std::vector<tls::Certificate>> authorities;
  };

  // `chain` has the leaf first. If it is empty, FindFault always reports a fault.
  PeerChain(std::shared_ptr<const CertificateFolder> folder, std::vector<tls::Certificate> chain,
            tls::Role role, Rules rules = {});

  // Returns why the peer is untrusted, expired or revoked at `now`, naming its subject, or an empty
  // string. It is cheap enough to call for every request.
  std::string FindFault(tls::Time now) EXCLUDES_LOCK(mutex_);

  // Returns the leaf and the intermediate certificates.
  std::vector<tls::Certificate> chain() const EXCLUDES_LOCK(mutex_);
  // Replaces all certificates after the leaf.
  void SetIssuers(const std::vector<tls::Certificate>& issuers) EXCLUDES_LOCK(mutex_);

 private:
  tls::Verification Verify(const tls::Identity& own, tls::Time now) const REQUIRES_LOCK(mutex_);

  const std::shared_ptr<const CertificateFolder> folder_;
  const tls::Role role_;
  const Rules rules_;

  mutable Mutex mutex_;
  std::vector<tls::Certificate> chain_ GUARDED_BY(mutex_);
  // `fault_` is the result for `verified_with_`, until `verified_until_`.
  std::string fault_ GUARDED_BY(mutex_);
  std::weak_ptr<const tls::Identity> verified_with_ GUARDED_BY(mutex_);
  tls::Time verified_until_ GUARDED_BY(mutex_);
};

// Finds the PeerChain of a leaf certificate. A resumed TLS session carries only the leaf, so this
// class remembers the intermediate certificates of earlier handshakes. Thread-safe.
class PeerChains {
 public:
  static constexpr size_t kMaxPeers = 10'000;  // the cache is cleared when it is full
  static constexpr size_t kMaxIssuers = 256;   // the least recently presented one is evicted

  PeerChains(std::shared_ptr<const CertificateFolder> folder, tls::Role role);

  // Checks the peer of a new connection, as PeerChain::FindFault does. `issuers_pem` has the other
  // certificates that the peer sent, if any.
  std::string Admit(std::string_view leaf_pem, std::string_view issuers_pem, tls::Time now)
      EXCLUDES_LOCK(mutex_);

  // Returns the chain of `leaf_pem`, and records that it was in use at `now`.
  std::shared_ptr<PeerChain> Find(std::string_view leaf_pem, tls::Time now) EXCLUDES_LOCK(mutex_);

  // Returns the validity of the certificate that expires first in the chains that were in use since
  // `since`, or nullopt if there are none.
  std::optional<Validity> FirstToExpire(tls::Time since) const EXCLUDES_LOCK(mutex_);

 private:
  struct Known {
    std::shared_ptr<PeerChain> peer;
    tls::Time used_at;
  };

  Known& Lookup(std::string_view leaf_pem) REQUIRES_LOCK(mutex_);

  const std::shared_ptr<const CertificateFolder> folder_;
  const tls::Role role_;

  mutable Mutex mutex_;
  std::map<std::string, Known, std::less<>> known_ GUARDED_BY(mutex_);
  std::deque<tls::Certificate> issuers_ GUARDED_BY(mutex_);  // the most recent first
};

}  // namespace kvorum
