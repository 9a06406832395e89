#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvorum {

// Returns the format and the step to take if a file that begins with `start` is compressed,
// archived or encrypted. The text continues a sentence whose subject is the file.
std::optional<std::string> DescribeForeignFormat(std::string_view start);

}  // namespace kvorum
