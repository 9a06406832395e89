#include "server/etcd/front/password_verifier.h"

#include <crypt.h>

#include <memory>
#include <utility>

#include "client/common/scram/scram.h"

namespace kvorum::etcd {
namespace {

bool IsBcryptPassword(const std::string& hash, const std::string& password) {
  const auto scratch = std::make_unique<crypt_data>();
  const char* computed =
      crypt_rn(password.c_str(), hash.c_str(), scratch.get(), sizeof(crypt_data));
  return password.find('\0') == std::string::npos && computed != nullptr &&
         IsSamePassword(hash, computed);
}

}  // namespace

bool PasswordVerifier::Verify(const v1::TenantBinding::Password& stored,
                              const std::string& password) {
  constexpr size_t kMaxVerified = 10'000;
  v1::UserScramCredentialRecord scram;
  scram.set_mechanism(v1::SCRAM_MECHANISM_SHA_256);
  scram.set_iterations(stored.iterations());
  scram.set_salt(stored.salt());
  scram.set_stored_key(stored.stored_key());
  scram.set_server_key(stored.SerializeAsString());
  std::string digest = ScramServerSignature(scram, password);
  if (verified_.contains(digest)) {
    return true;
  }
  if (stored.bcrypt().empty() ? !IsScramPassword(scram, password)
                              : !IsBcryptPassword(stored.bcrypt(), password)) {
    return false;
  }
  if (verified_.size() >= kMaxVerified) {
    verified_.clear();
  }
  verified_.insert(std::move(digest));
  return true;
}

}  // namespace kvorum::etcd
