#pragma once

#include "client/flags/help.h"

namespace kvorum::client::cli {

// Returns the command groups, examples and exit codes for the help of kvorumctl.
const Manual& KvorumctlManual();

}  // namespace kvorum::client::cli
