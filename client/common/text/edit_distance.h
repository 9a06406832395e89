#pragma once

#include <cstddef>
#include <string_view>

namespace kvorum {

// How many characters must be put in, left out or replaced to make `b` of `a` (Levenshtein).
size_t EditDistance(std::string_view a, std::string_view b);

}  // namespace kvorum
