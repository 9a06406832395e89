#pragma once

#include <cstddef>
#include <string_view>

namespace kvorum {

// Returns the Levenshtein distance between `a` and `b`.
size_t EditDistance(std::string_view a, std::string_view b);

}  // namespace kvorum
