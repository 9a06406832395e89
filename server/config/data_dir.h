#pragma once

#include <functional>
#include <string>
#include <string_view>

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

// Returns the path to use. Earlier releases read some texts as a different path. If that former
// path is formatted, returns an error that names it, so that the node never starts without its
// data. A null `is_formatted` means that no path is.
absl::StatusOr<std::string> ChooseDataDir(const DataDirText& text, const IsFormatted& is_formatted);

// Returns the end of an error message if the path `former` is formatted, or else an empty string.
std::string WhereFormerDataIs(const std::string& former, const IsFormatted& is_formatted);

}  // namespace kvorum
