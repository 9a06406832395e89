#pragma once

#include <string>
#include <string_view>

namespace kvorum {

// The kind that filters know a record by, from the name of its field in MetadataRecord:
// "remove_entry" and "entry_change" are of the kind "entry". Empty: it has none.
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
