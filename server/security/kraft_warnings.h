#pragma once

#include <string>
#include <vector>

#include "server/config/security_settings.h"

namespace kvorum {

// Returns true if a client without any credentials can change the metadata. REQUIRES:
// `settings.kraft` is set.
bool IsOpenToAnonymous(const SecuritySettings& settings);

// Describes the weak combinations in the security that KRaft's properties configure, each with its
// remedy. REQUIRES: `settings.kraft` is set.
std::vector<std::string> FindKraftWarnings(const SecuritySettings& settings);

}  // namespace kvorum
