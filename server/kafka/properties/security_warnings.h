#pragma once

#include <string>
#include <vector>

#include "server/config/security_settings.h"

namespace kvorum::kafka {

// Describes the weak combinations in the security that KRaft's properties configure, each with its
// remedy.
std::vector<std::string> FindSecurityWarnings(const SecuritySettings& settings);

}  // namespace kvorum::kafka
