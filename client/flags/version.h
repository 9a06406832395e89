#pragma once

#include <string>
#include <string_view>

namespace kvorum::client::cli {

#ifdef __OPTIMIZE__
inline constexpr bool kIsOptimizedBuild = true;
#else
inline constexpr bool kIsOptimizedBuild = false;
#endif

// Returns the output of --version. deploy/bundle.py refuses programs that print the note.
inline std::string VersionLine(std::string_view program_and_version) {
  return std::string(program_and_version) + (kIsOptimizedBuild ? "" : " (unoptimized build)");
}

}  // namespace kvorum::client::cli
