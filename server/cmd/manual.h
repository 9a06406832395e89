#pragma once

#include "client/flags/help.h"

namespace kvorum {

// Returns the command groups and examples for the help of kvorumd.
const client::cli::Manual& KvorumdManual();

}  // namespace kvorum
