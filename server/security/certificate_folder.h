#pragma once

#include <ctime>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/tls/identity.h"
#include "server/base/mutex.h"
#include "server/security/validity.h"

namespace kvorum {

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
  enum class Use { kServerAndClient, kServerOnly };
  // `hosts` are the advertised host names of this node.
  CertificateFolder(tls::IdentityFiles files, std::vector<std::string> hosts,
                    OwnerCheck check_owner = nullptr, Use use = Use::kServerAndClient);

  // Reads the files and switches to them, unless they are worse than those in use. Logs any changes
  // and problems.
  void Look(tls::Time now) EXCLUDES_LOCK(look_mutex_) EXCLUDES_LOCK(mutex_);

  // Reads other files from now on.
  void SetFiles(tls::IdentityFiles files) EXCLUDES_LOCK(look_mutex_) EXCLUDES_LOCK(mutex_);
  // Returns why `files` would not replace those in use, or an empty string. It changes nothing.
  std::string TryFiles(tls::IdentityFiles files,
                       tls::Time now = std::chrono::system_clock::now()) const;

  // Returns the identity in use, which is a new object after every change, or null if none was
  // ever loaded.
  std::shared_ptr<const tls::Identity> identity() const EXCLUDES_LOCK(mutex_);

  struct State {
    std::string problem;  // empty if the current files are valid
    // For each kind in use, the validity of the one that expires first, or nullopt if there is
    // none.
    std::optional<Validity> own;
    std::optional<Validity> intermediate;
    std::optional<Validity> authority;
    std::optional<Validity> revocation_list;
  };
  State state() const EXCLUDES_LOCK(mutex_);

  tls::IdentityFiles published() const;

 private:
  // How bad a set of files is, in increasing order.
  enum class Severity {
    kNone,
    kRevocationsIncomplete,
    kLosesName,  // it lacks a host or a role that the certificate in use has
    kRefused,    // it is expired, revoked, untrusted or lacks a usage
    kUnusable,   // no handshake can succeed
  };
  struct Fault {
    Severity severity = Severity::kNone;
    std::string text;
  };

  // Returns the worst fault of `found` as a replacement for `current`, which may be null.
  Fault FindFault(const tls::Identity& found, const tls::Identity* current, tls::Time now) const;
  bool MayReplace(const Fault& fault, const tls::Identity* current, tls::Time now) const;
  std::string FindLostName(const tls::Identity& found, const tls::Certificate& current) const;
  void Publish(tls::Identity found) REQUIRES_LOCK(look_mutex_) EXCLUDES_LOCK(mutex_);
  void LogWarnings(const tls::Identity& found) const;
  void RemindOfEnd(tls::Time now) REQUIRES_LOCK(look_mutex_) EXCLUDES_LOCK(mutex_);

  tls::IdentityFiles files_;  // used only under `look_mutex_`
  const std::vector<std::string> hosts_;
  const OwnerCheck check_owner_;
  const Use use_;
  // Key and certificates share one file. gRPC reads it once for each, and retries if the
  // modification time changed in between.
  MemoryFile own_;
  MemoryFile authorities_;

  // Held during Look, so that `mutex_`, which every request takes, is held only briefly.
  Mutex look_mutex_;
  tls::Time next_reminder_ GUARDED_BY(look_mutex_);

  mutable Mutex mutex_;
  std::shared_ptr<const tls::Identity> identity_ GUARDED_BY(mutex_);  // in use
  std::string problem_ GUARDED_BY(mutex_);
};

}  // namespace kvorum
