#pragma once

#include <fstream>
#include <sstream>
#include <string>

namespace kvorum::testing {

// Returns the contents of a file, or an empty string if it does not exist.
inline std::string ReadFile(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path, std::ios::binary).rdbuf();
  return text.str();
}

}  // namespace kvorum::testing
