#include "server/security/port_certificates.h"

#include <chrono>
#include <vector>

namespace kvorum {

std::shared_ptr<CertificateFolder> PortCertificates::Find(const std::string& name) const {
  const MutexLock lock(mutex_);
  const auto found = folders_.find(name);
  return found == folders_.end() ? nullptr : found->second.lock();
}

std::shared_ptr<const CertificateFolder> PortCertificates::Use(const std::string& name) {
  if (std::shared_ptr<CertificateFolder> known = Find(name)) {
    return known;
  }
  tls::IdentityFiles files = tls::FilesIn(directory_ + "/" + name);
  files.authorities = files.certificate;  // the tenant's settings name the CAs of its clients
  const auto folder = std::make_shared<CertificateFolder>(
      std::move(files), std::vector<std::string>(), nullptr, CertificateFolder::Use::kServerOnly);
  folder->Look(std::chrono::system_clock::now());
  const MutexLock lock(mutex_);
  std::erase_if(folders_, [](const auto& entry) { return entry.second.expired(); });
  // Another thread may have read the same files meanwhile.
  std::weak_ptr<CertificateFolder>& stored = folders_[name];
  if (std::shared_ptr<CertificateFolder> known = stored.lock()) {
    return known;
  }
  stored = folder;
  return folder;
}

std::vector<std::shared_ptr<CertificateFolder>> PortCertificates::InUse() const {
  std::vector<std::shared_ptr<CertificateFolder>> used;
  const MutexLock lock(mutex_);
  for (const auto& [name, stored] : folders_) {
    if (std::shared_ptr<CertificateFolder> folder = stored.lock()) {
      used.push_back(std::move(folder));
    }
  }
  return used;
}

std::optional<tls::Time> PortCertificates::ExpiryOf(const std::string& name) const {
  const std::shared_ptr<const CertificateFolder> folder = Find(name);
  const CertificateFolder::State state =
      folder == nullptr ? CertificateFolder::State() : folder->state();
  return Earlier(state.own, state.intermediate).transform([](const Validity& first) {
    return first.not_after;
  });
}

}  // namespace kvorum
