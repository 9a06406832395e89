#pragma once

#include <span>

#include "server/config/settings.h"

namespace kvorum {

// Returns the rows of Settings() that belong to SecuritySettings.
std::span<const Setting> SecurityRows();

}  // namespace kvorum
