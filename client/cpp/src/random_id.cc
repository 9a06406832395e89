#include "client/random_id.h"

#include <unistd.h>

#include <algorithm>
#include <random>

namespace kvorum::client {
namespace {

constexpr size_t kUuidBytes = 16;

}  // namespace

void FillRandomly(void* bytes, size_t size) {
  // Making a random_device asks the processor what it can do, which traps in a virtual machine.
  if (getentropy(bytes, size) != 0) {
    std::random_device device;
    std::generate_n(static_cast<char*>(bytes), size, [&] { return static_cast<char>(device()); });
  }
}

std::string RandomUuidBytes() {
  std::string id(kUuidBytes, '\0');
  FillRandomly(id.data(), id.size());
  // The marks of version 4 (RFC 4122 §4.4), since the bytes are shown as a UUID.
  id[6] = static_cast<char>((id[6] & 0x0f) | 0x40);
  id[8] = static_cast<char>((id[8] & 0x3f) | 0x80);
  return id;
}

}  // namespace kvorum::client
