#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum {

// Returns true if the directory holds a node's data.
using IsFormatted = std::function<bool(const std::string& path)>;

// The configured text of data-dir and its interpretations. Plain value.
struct DataDirText {
  std::string where;   // the variable, the line or the flag
  std::string path;    // as this release reads it
  std::string fault;   // the parse error; empty: none
  std::string former;  // as earlier releases read it
};

// Parses the value of a variable or flag, which can include quotes and a carriage return.
DataDirText ReadDataDir(std::string where, std::string_view text);

// Returns the path to use. Earlier releases read some texts as a different path. If only that
// former path is formatted, it is returned with a warning. If both are, returns an error that names
// both. A null `is_formatted` means that neither is.
absl::StatusOr<std::string> ChooseDataDir(const DataDirText& text, const IsFormatted& is_formatted,
                                          std::vector<std::string>& warnings);

}  // namespace kvorum
