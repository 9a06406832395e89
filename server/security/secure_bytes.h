#pragma once

#include <string>

namespace kvorum {

// Returns 16 cryptographically secure random bytes. It ends the process if OpenSSL fails.
std::string SecureBytes();

}  // namespace kvorum
