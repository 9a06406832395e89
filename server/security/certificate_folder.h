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

// A text that others read by its path and that changes as a whole, and its time with it. It lies in
// memory only.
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

// What certificates a listener has: the last ones of its files that were of use, so that one file
// that is replaced before the others, or badly, costs no connection. gRPC reads them at
// `published()`. Owned by Security; any thread.
class CertificateFolder {
 public:
  // Why others refuse the owner of a certificate; empty: they do not.
  using OwnerCheck = std::function<std::string(const tls::Certificate&)>;
  // `hosts`: what this node tells others to call it.
  CertificateFolder(tls::IdentityFiles files, std::vector<std::string> hosts,
                    OwnerCheck check_owner = nullptr);

  // Reads the files, and logs what has changed and what is wrong with them.
  void Look(tls::Time now) EXCLUDES_LOCK(mutex_);

  struct State {
    std::string problem;  // with the files as they are now; empty: none
    // Of the certificates in use; absent: there never were any.
    std::optional<Validity> own;
    std::optional<Validity> authority;  // of the one that ends first
  };
  State state() const EXCLUDES_LOCK(mutex_);

  tls::IdentityFiles published() const;

 private:
  void Publish(tls::Identity identity, tls::Time now) REQUIRES_LOCK(mutex_);
  void RemindOfEnd(tls::Time now) REQUIRES_LOCK(mutex_);

  const tls::IdentityFiles files_;
  const std::vector<std::string> hosts_;
  const OwnerCheck check_owner_;
  // Key and certificates in one: gRPC reads it once for each, and anew if its time changed then.
  MemoryFile own_;
  MemoryFile authorities_;

  mutable Mutex mutex_;
  std::optional<tls::Identity> identity_ GUARDED_BY(mutex_);  // in use
  std::string problem_ GUARDED_BY(mutex_);
  tls::Time next_reminder_ GUARDED_BY(mutex_);
};

}  // namespace kvorum::rpc
