#pragma once

#include <sys/stat.h>
#include <unistd.h>

#include <string>

namespace kvorum::client::cli {

// Returns true if `path` is "-" or another name for standard output, such as /dev/stdout. A command
// that writes its file there prints its summary to standard error, so that the two do not mix.
inline bool IsStandardOutput(const std::string& path) {
  if (path == "-") {
    return true;
  }
  // A regular file that is named directly is still replaced atomically, and gets a private mode.
  struct stat named{};
  struct stat output{};
  return ::lstat(path.c_str(), &named) == 0 && !S_ISREG(named.st_mode) &&
         ::stat(path.c_str(), &named) == 0 && ::fstat(STDOUT_FILENO, &output) == 0 &&
         named.st_dev == output.st_dev && named.st_ino == output.st_ino;
}

}  // namespace kvorum::client::cli
