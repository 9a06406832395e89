#include "server/security/password_check.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "client/common/scram/scram.h"
#include "server/base/errors.h"

namespace kvorum {
namespace {

constexpr size_t kMaxRefusedConnections = 1'000;  // above it, those whose delay is over are erased

bool Enables(const SecuritySettings& settings, std::string_view mechanism) {
  const std::vector<std::string>& enabled = settings.kafka.sasl_mechanisms;
  return std::find(enabled.begin(), enabled.end(), mechanism) != enabled.end();
}

bool MatchesPlain(const SecuritySettings& settings, const tls::Login& login) {
  const auto found = settings.passwords->find(login.user);
  return Enables(settings, "PLAIN") && found != settings.passwords->end() &&
         IsSamePassword(found->second, login.password);
}

absl::Status FailedLogin() {
  return MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
                   "authentication failed; check the user name and the password");
}

}  // namespace

void PasswordCheck::SetScramUsers(std::shared_ptr<const CredentialsImage> users) {
  const MutexLock lock(mutex_);
  if (users != scram_users_) {
    scram_users_ = std::move(users);
    verified_.clear();
  }
}

absl::Status PasswordCheck::Check(const tls::Login& login, const std::string& connection,
                                  TimePoint now) {
  {
    const MutexLock lock(mutex_);
    const auto refused = refused_until_.find(connection);
    if (refused != refused_until_.end() && now < refused->second) {
      return FailedLogin();
    }
  }
  if (!login.password.empty()) {
    const std::optional<bool> is_correct =
        MatchesPlain(settings_, login) ? std::optional(true) : MatchesScram(login);
    if (!is_correct.has_value()) {
      return MakeError(ErrorReason::CLASS_SHED, "too many logins are in progress; try again");
    }
    if (*is_correct) {
      return absl::OkStatus();
    }
  }
  const MutexLock lock(mutex_);
  if (refused_until_.size() >= kMaxRefusedConnections) {
    std::erase_if(refused_until_, [now](const auto& entry) { return entry.second <= now; });
  }
  refused_until_[connection] = now + kFailureDelay;
  return FailedLogin();
}

std::optional<bool> PasswordCheck::MatchesScram(const tls::Login& login) {
  std::shared_ptr<const CredentialsImage> users;
  {
    const MutexLock lock(mutex_);
    if (scram_users_ == nullptr || !settings_.has_tls()) {
      return false;
    }
    if (const auto known = verified_.find(login.user);
        known != verified_.end() && IsSamePassword(known->second, login.password)) {
      return true;
    }
    if (hashes_ >= kMaxHashes) {
      return std::nullopt;
    }
    ++hashes_;
    users = scram_users_;
  }
  const auto matches = [&](std::string_view name, v1::ScramMechanism mechanism) {
    const auto* stored = users->credentials.Find(CredentialKey{login.user, mechanism});
    return Enables(settings_, name) && stored != nullptr &&
           IsScramPassword(**stored, login.password);
  };
  const bool is_correct = matches("SCRAM-SHA-256", v1::SCRAM_MECHANISM_SHA_256) ||
                          matches("SCRAM-SHA-512", v1::SCRAM_MECHANISM_SHA_512);
  const MutexLock lock(mutex_);
  --hashes_;
  if (is_correct && users == scram_users_) {
    verified_[login.user] = login.password;
  }
  return is_correct;
}

}  // namespace kvorum
