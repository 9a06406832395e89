#pragma once

#include <string>

// The password hashes of etcd's users.
namespace kvorum {

// Returns a hash with a random salt and etcd's default cost, which takes about 60 ms. Returns an
// empty string if the password has more than 72 bytes or a zero byte, which bcrypt cannot hash.
std::string HashWithBcrypt(const std::string& password);

bool IsBcryptPassword(const std::string& hash, const std::string& password);

}  // namespace kvorum
