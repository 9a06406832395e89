// Loads a library of tests/support/preload into the processes that a test starts.
#pragma once

#include <cstdlib>
#include <string>

#include "tests/support/cluster.h"

namespace kvorum::testing {

// Returns the current LD_PRELOAD with `library` added. Replacing the value would drop the library
// that ThreadSanitizer needs to understand gRPC.
inline std::string PreloadWith(const std::string& library) {
  const char* current = std::getenv("LD_PRELOAD");
  return Cluster::BinaryPath(library) + (current == nullptr ? "" : std::string(":") + current);
}

// Runs `start` so that the processes that it creates load `library`.
template <typename Start>
void WithPreload(const std::string& library, const Start& start) {
  const char* current = std::getenv("LD_PRELOAD");
  const std::string original = current == nullptr ? "" : current;
  ::setenv("LD_PRELOAD", PreloadWith(library).c_str(), 1);
  start();
  ::setenv("LD_PRELOAD", original.c_str(), 1);
}

}  // namespace kvorum::testing
