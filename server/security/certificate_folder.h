#pragma once

#include <ctime>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/tls/identity.h"
#include "server/base/mutex.h"
#include "server/security/validity.h"

namespace kvorum::rpc {

// An in-memory file that can be read by path. Its content and modification time change atomically.
class MemoryFile {
 public:
  MemoryFile();  // empty
  ~MemoryFile();
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;

  std::string path() const;  // for this process only
  void Replace(std::string_view text);

 private:
  const int fd_;
  time_t version_ = 0;
};

// Holds the last usable certificates of a listener, so that a partial or faulty replacement of the
// files breaks no connection. gRPC reads them from `published()`. Owned by Security; thread-safe.
class CertificateFolder {
 public:
  // Returns why peers would reject the owner of a certificate, or an empty string.
  using OwnerCheck = std::function<std::string(const tls::Certificate&)>;
  // `hosts` are the advertised host names of this node.
  CertificateFolder(tls::IdentityFiles files, std::vector<std::string> hosts,
                    OwnerCheck check_owner = nullptr);

  // Reads the files, and logs any changes and problems.
  void Look(tls::Time now) EXCLUDES_LOCK(mutex_);

  struct State {
    std::string problem;  // empty if the current files are valid
    // The validity of the certificates in use, or nullopt if none was ever loaded.
    std::optional<Validity> own;
    std::optional<Validity> authority;  // of the CA that expires first
  };
  State state() const EXCLUDES_LOCK(mutex_);

  tls::IdentityFiles published() const;

 private:
  void Publish(tls::Identity identity, tls::Time now) REQUIRES_LOCK(mutex_);
  void RemindOfEnd(tls::Time now) REQUIRES_LOCK(mutex_);

  const tls::IdentityFiles files_;
  const std::vector<std::string> hosts_;
  const OwnerCheck check_owner_;
  // Key and certificates share one file. gRPC reads it once for each, and retries if the
  // modification time changed in between.
  MemoryFile own_;
  MemoryFile authorities_;

  mutable Mutex mutex_;
  std::optional<tls::Identity> identity_ GUARDED_BY(mutex_);  // in use
  std::string problem_ GUARDED_BY(mutex_);
  tls::Time next_reminder_ GUARDED_BY(mutex_);
};

}  // namespace kvorum::rpc
