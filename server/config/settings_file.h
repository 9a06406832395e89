#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kvorum {

// One setting from a settings file. Plain value.
struct FileSetting {
  std::string name;
  std::vector<std::string> values;  // one, or those of an array
  int line = 0;
  std::string fault;  // the parse error; empty: none
};

struct SettingsFile {
  std::vector<FileSetting> settings;  // in the order of the file
  std::vector<std::string> warnings;  // without the file's name
};

// Parses TOML with '\n' line ends. Syntax that earlier releases also accepted is read as before,
// with a warning: unquoted values, a comma after a value, and comments that begin with ';'.
SettingsFile ParseSettingsFile(std::string_view text);

// Returns the value of `name` as earlier releases parsed it, or an empty string if there is none.
// They truncated strings at '#' and did not support escapes.
std::string FormerReading(const std::string& bytes, std::string_view name);

}  // namespace kvorum
