#include "client/common/scram/bcrypt.h"

#include <crypt.h>

#include <array>
#include <cstddef>
#include <memory>

#include "client/common/scram/scram.h"

namespace kvorum {
namespace {

// `setting` is a salt or a hash. Returns an empty string if an argument is invalid.
std::string ComputeBcrypt(const std::string& password, const char* setting) {
  if (setting == nullptr || password.contains('\0')) {
    return "";
  }
  const auto scratch = std::make_unique<crypt_data>();
  const char* hash = crypt_rn(password.c_str(), setting, scratch.get(), sizeof(crypt_data));
  return hash == nullptr ? "" : hash;
}

}  // namespace

std::string HashWithBcrypt(const std::string& password) {
  constexpr int kCost = 10;
  constexpr size_t kMaxBytes = 72;
  if (password.size() > kMaxBytes) {
    return "";
  }
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> salt{};
  return ComputeBcrypt(password,
                       crypt_gensalt_rn("$2b$", kCost, nullptr, 0, salt.data(), salt.size()));
}

bool IsBcryptPassword(const std::string& hash, const std::string& password) {
  const std::string computed = ComputeBcrypt(password, hash.c_str());
  return !computed.empty() && IsSamePassword(hash, computed);
}

}  // namespace kvorum
