#include "server/security/secure_bytes.h"

#include <string>

#include "client/common/scram/scram.h"
#include "server/base/check.h"

namespace kvorum {

std::string SecureBytes() {
  std::string bytes = DrawSalt();
  KVORUM_CHECK(!bytes.empty(), "OpenSSL's random generator failed");
  return bytes;
}

}  // namespace kvorum
