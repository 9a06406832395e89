#pragma once

#include <fmt/format.h>

#include <iterator>
#include <map>
#include <string>
#include <vector>

namespace kvorum {

// This is never called. It makes the precompiled header instantiate the templates that nearly every
// unit needs.
inline void InstantiateCommonTemplates(std::map<std::string, std::string>& map,
                                       std::vector<std::string>& list) {
  list.push_back(fmt::format("{} {}", list.front(), list.size()));
  fmt::format_to(std::back_inserter(map[list.back()]), "{}", 0);
}

}  // namespace kvorum
