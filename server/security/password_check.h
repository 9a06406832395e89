#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/config/security_settings.h"
#include "server/metadata/credentials/credentials_image.h"

namespace kvorum {

// Checks the passwords of gRPC calls against the users of the Kafka listener. Those are the PLAIN
// users of the JAAS configuration and, over TLS only, the SCRAM users of the metadata. Owned by
// Callers; thread-safe.
class PasswordCheck {
 public:
  // After a failed login, a connection is refused for this long. Kafka has the same delay.
  static constexpr Duration kFailureDelay = std::chrono::milliseconds(100);
  // Limits the threads that hash SCRAM passwords, so that wrong ones cannot delay the voters.
  static constexpr int kMaxHashes = 1;

  // REQUIRES: `settings` outlives this object.
  explicit PasswordCheck(const SecuritySettings& settings) : settings_(settings) {}

  void SetScramUsers(std::shared_ptr<const CredentialsImage> users) EXCLUDES_LOCK(mutex_);

  // Returns OK if the password is the user's. `connection` identifies the caller's connection. The
  // error does not reveal whether the user exists.
  absl::Status Check(const tls::Login& login, const std::string& connection, TimePoint now)
      EXCLUDES_LOCK(mutex_);

 private:
  // Returns nullopt if the password must be hashed and no more threads may do that.
  std::optional<bool> MatchesScram(const tls::Login& login) EXCLUDES_LOCK(mutex_);

  const SecuritySettings& settings_;
  Mutex mutex_;
  std::shared_ptr<const CredentialsImage> scram_users_ GUARDED_BY(mutex_);
  // By user, the password that matched `scram_users_`. Every call has it, and hashing is slow.
  std::map<std::string, std::string, std::less<>> verified_ GUARDED_BY(mutex_);
  int hashes_ GUARDED_BY(mutex_) = 0;
  std::map<std::string, TimePoint> refused_until_ GUARDED_BY(mutex_);  // by connection
};

}  // namespace kvorum
