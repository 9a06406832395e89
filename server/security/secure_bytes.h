#pragma once

#include <string>

namespace kvorum {

// Returns 16 bytes that nobody can predict. It ends the process if OpenSSL cannot provide them.
std::string SecureBytes();

}  // namespace kvorum
