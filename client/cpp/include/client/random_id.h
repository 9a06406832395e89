#pragma once

#include <string>

namespace kvorum::client {

// Fills up to 256 bytes from the kernel's generator, which a forked process does not repeat.
void FillRandomly(void* bytes, size_t size);

// 16 bytes of a random UUID (RFC 4122 version 4): incarnations and request ids. Any thread.
std::string RandomUuidBytes();

}  // namespace kvorum::client
