#include "server/etcd/front/password_verifier.h"

#include <utility>

#include "client/common/scram/bcrypt.h"
#include "client/common/scram/scram.h"

namespace kvorum::etcd {
namespace {

bool IsStoredPassword(const v1::TenantBinding::Password& stored, const std::string& password) {
  if (!stored.bcrypt().empty()) {
    return IsBcryptPassword(stored.bcrypt(), password);
  }
  const ScramKeys keys =
      DeriveScramKeys(v1::SCRAM_MECHANISM_SHA_256, password, stored.salt(), stored.iterations());
  return IsSamePassword(stored.stored_key(), keys.stored_key);
}

}  // namespace

bool PasswordVerifier::Verify(const v1::TenantBinding::Password& stored,
                              const std::string& password) {
  constexpr size_t kMaxVerified = 10'000;
  std::string digest = HmacSha256(stored.SerializeAsString(), password);
  if (verified_.contains(digest)) {
    return true;
  }
  if (!IsStoredPassword(stored, password)) {
    return false;
  }
  if (verified_.size() >= kMaxVerified) {
    verified_.clear();
  }
  verified_.insert(std::move(digest));
  return true;
}

}  // namespace kvorum::etcd
