#pragma once

#include <set>
#include <string>

#include "kvorum/v1/record.pb.h"

namespace kvorum::etcd {

// Verifies passwords, and remembers the right ones, because a client logs in for each of its
// streams. One thread at a time may use it.
class PasswordVerifier {
 public:
  bool Verify(const v1::TenantBinding::Password& stored, const std::string& password);

 private:
  std::set<std::string> verified_;  // keyed hashes of the passwords
};

}  // namespace kvorum::etcd
