#pragma once

#include <span>
#include <string_view>

namespace kvorum {

struct PageFile {
  std::string_view name;
  std::string_view content;
};

// Returns the files in `files/`, which the build embeds unchanged.
std::span<const PageFile> PageFiles();

}  // namespace kvorum
