#pragma once

#include <string>
#include <string_view>

namespace kvorum {

// Returns the error message for a file that begins with `start` instead of the magic bytes of a
// backup. It names the format if the file is compressed, archived or encrypted.
std::string DescribeForeignFormat(std::string_view start);

}  // namespace kvorum
