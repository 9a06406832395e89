#pragma once

#include <string>
#include <string_view>

namespace kvorum {

// Returns the filter kind of a MetadataRecord field, or an empty string if it has none. For
// example, "remove_entry" and "entry_change" both have the kind "entry".
inline std::string KindOfField(std::string name) {
  if (name == "no_op") {
    return "";
  }
  if (name.find("broker") != std::string::npos) {
    return "broker";
  }
  constexpr std::string_view kRemove = "remove_";
  constexpr std::string_view kChange = "_change";
  if (name.starts_with(kRemove)) {
    name.erase(0, kRemove.size());
  }
  if (name.ends_with(kChange)) {
    name.erase(name.size() - kChange.size());
  }
  return name;
}

}  // namespace kvorum
