#pragma once

#include <string>

namespace kvorum {

// Returns the absolute path of a file in the checkout from which this program was built.
std::string SourcePath(const std::string& relative);

}  // namespace kvorum
