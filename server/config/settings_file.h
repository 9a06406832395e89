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

// Parses TOML with '\n' line ends, and returns the settings in the order of the file. If the text
// is not valid, the only result has the fault.
std::vector<FileSetting> ParseSettingsFile(std::string_view text);

// Returns the value of `name` as earlier releases parsed it, or an empty string if there is none.
// They truncated strings at '#' and did not support escapes.
std::string FormerReading(const std::string& bytes, std::string_view name);

}  // namespace kvorum
