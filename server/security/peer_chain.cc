#include "server/security/peer_chain.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/common/tls/go_trust.h"

namespace kvorum {
namespace {

// A refused chain can become valid later, so its result is kept only briefly.
constexpr std::chrono::seconds kRefusalLifetime{1};

std::vector<tls::Certificate> ParseOrEmpty(std::string_view pem) {
  return pem.empty() ? std::vector<tls::Certificate>()
                     : tls::ParseCertificates(pem).value.value_or(std::vector<tls::Certificate>());
}

}  // namespace

PeerChain::PeerChain(std::shared_ptr<const CertificateFolder> folder,
                     std::vector<tls::Certificate> chain, tls::Role role, Rules rules)
    : folder_(std::move(folder)), role_(role), rules_(std::move(rules)), chain_(std::move(chain)) {}

tls::Verification PeerChain::Verify(const tls::Identity& own, tls::Time now) const {
  if (!rules_.follows_go) {
    return tls::VerifyPeer(own, chain_, role_, now);
  }
  if (rules_.authorities != nullptr) {
    return tls::VerifyClientAsGo(chain_, *rules_.authorities, now);
  }
  tls::Verification result = tls::VerifyClientAsGo(chain_, own.authorities, now);
  if (result.refusal.empty()) {
    result.refusal = tls::FindRevoked(result.path, own.revocations);
  }
  return result;
}

std::string PeerChain::FindFault(tls::Time now) {
  const std::shared_ptr<const tls::Identity> own = folder_->identity();
  MutexLock lock(mutex_);
  if (own == nullptr || chain_.empty()) {
    return "there is no certificate to verify";
  }
  if (now < verified_until_ && verified_with_.lock() == own) {
    return fault_;
  }
  tls::Verification result = Verify(*own, now);
  verified_with_ = own;
  if (result.refusal.empty()) {
    fault_.clear();
    verified_until_ = tls::Time::max();
    for (const tls::Certificate& certificate : result.path) {
      if (!own->follows_java || &certificate != &result.path.back()) {
        verified_until_ = std::min(verified_until_, certificate.not_after);
      }
    }
  } else {
    fault_ =
        fmt::format("the certificate of {} is refused: {}", chain_.front().subject, result.refusal);
    verified_until_ = now + kRefusalLifetime;
  }
  // Keep only the certificates that are needed, because a peer can send any number of others.
  if (!result.path.empty()) {
    result.path.resize(std::max<size_t>(result.path.size() - 1, 1));
    chain_ = std::move(result.path);
  }
  return fault_;
}

std::vector<tls::Certificate> PeerChain::chain() const {
  MutexLock lock(mutex_);
  return chain_;
}

void PeerChain::SetIssuers(const std::vector<tls::Certificate>& issuers) {
  MutexLock lock(mutex_);
  if (!chain_.empty()) {
    chain_.resize(1);
    chain_.insert(chain_.end(), issuers.begin(), issuers.end());
    verified_with_.reset();
  }
}

PeerChains::PeerChains(std::shared_ptr<const CertificateFolder> folder, tls::Role role)
    : folder_(std::move(folder)), role_(role) {}

PeerChains::Known& PeerChains::Lookup(std::string_view leaf_pem) {
  if (const auto found = known_.find(leaf_pem); found != known_.end()) {
    return found->second;
  }
  if (known_.size() >= kMaxPeers) {
    known_.clear();
  }
  auto peer = std::make_shared<PeerChain>(folder_, ParseOrEmpty(leaf_pem), role_);
  peer->SetIssuers({issuers_.begin(), issuers_.end()});
  return known_.emplace(leaf_pem, Known{.peer = std::move(peer), .used_at = {}}).first->second;
}

std::string PeerChains::Admit(std::string_view leaf_pem, std::string_view issuers_pem,
                              tls::Time now) {
  std::shared_ptr<PeerChain> peer;
  bool is_new = false;
  {
    MutexLock lock(mutex_);
    is_new = !known_.contains(leaf_pem);
    peer = Lookup(leaf_pem).peer;
  }
  const std::vector<tls::Certificate> presented = ParseOrEmpty(issuers_pem);
  if (!presented.empty()) {
    peer->SetIssuers(presented);
  }
  std::string fault = peer->FindFault(now);
  if (!fault.empty() && is_new) {  // unknown clients must not fill the cache
    MutexLock lock(mutex_);
    known_.erase(std::string(leaf_pem));
  }
  if (fault.empty() && !presented.empty()) {
    const std::vector<tls::Certificate> verified = peer->chain();
    MutexLock lock(mutex_);
    for (size_t i = 1; i < verified.size(); ++i) {
      std::erase_if(issuers_, [&](const auto& known) { return tls::AreSame(known, verified[i]); });
      issuers_.push_front(verified[i]);
    }
    issuers_.resize(std::min(issuers_.size(), kMaxIssuers));
  }
  return fault;
}

std::shared_ptr<PeerChain> PeerChains::Find(std::string_view leaf_pem, tls::Time now) {
  MutexLock lock(mutex_);
  Known& known = Lookup(leaf_pem);
  known.used_at = now;
  return known.peer;
}

std::optional<Validity> PeerChains::FirstToExpire(tls::Time since) const {
  std::vector<std::shared_ptr<PeerChain>> used;
  {
    MutexLock lock(mutex_);
    for (const auto& [pem, known] : known_) {
      if (known.used_at >= since) {
        used.push_back(known.peer);
      }
    }
  }
  std::optional<Validity> first;
  for (const std::shared_ptr<PeerChain>& peer : used) {
    first = Earlier(first, FirstToExpireOf(peer->chain()));
  }
  return first;
}

}  // namespace kvorum
