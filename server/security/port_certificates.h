#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/base/mutex.h"
#include "server/security/certificate_folder.h"

namespace kvorum {

// The server certificates that tenants' ports present instead of the listener's. Each is a
// subdirectory with tls.crt and tls.key. Thread-safe.
class PortCertificates {
 public:
  explicit PortCertificates(std::string directory) : directory_(std::move(directory)) {}

  // Returns the certificate with this name, and reads its files if it is not in use yet. Its
  // identity is null while they are unusable. It stays in use as long as a caller holds it.
  // REQUIRES: `name` is a single component of a path.
  std::shared_ptr<const CertificateFolder> Use(const std::string& name) EXCLUDES_LOCK(mutex_);

  // Returns the certificates that are in use.
  std::vector<std::shared_ptr<CertificateFolder>> InUse() const EXCLUDES_LOCK(mutex_);

  // Returns when a certificate expires, or nullopt if it is not in use or has never been loaded.
  std::optional<tls::Time> ExpiryOf(const std::string& name) const EXCLUDES_LOCK(mutex_);

 private:
  std::shared_ptr<CertificateFolder> Find(const std::string& name) const EXCLUDES_LOCK(mutex_);

  const std::string directory_;
  mutable Mutex mutex_;
  std::map<std::string, std::weak_ptr<CertificateFolder>> folders_ GUARDED_BY(mutex_);
};

}  // namespace kvorum
