#pragma once

#include <string>

#include "server/config/config_loader.h"

namespace kvorum {

struct ProbeOptions {
  std::string question;
  bool waits = false;  // repeat the question while the answer is no
};

// Implements `kvorumd check` for images and service managers without an HTTP client.
// Queries the local controller's http-listener and prints the response. Returns 0 on success and
// otherwise 1, the only failure code that container engines accept.
int Probe(const LoadedConfig& loaded, const ProbeOptions& options);

}  // namespace kvorum
