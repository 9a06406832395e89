#pragma once

#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>

namespace kvorum::fuzz {

// A private directory for parsers that read files. It is in memory if the machine supports that.
class ScratchDirectory {
 public:
  ScratchDirectory() {
    const std::string pattern = "/kvorum-fuzz-XXXXXX";
    path_ = "/dev/shm" + pattern;
    if (::mkdtemp(path_.data()) == nullptr) {
      path_ = std::filesystem::temp_directory_path().string() + pattern;
      path_ = ::mkdtemp(path_.data());
    }
  }
  ~ScratchDirectory() {
    std::error_code error;
    std::filesystem::remove_all(path_, error);
  }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  const std::string& path() const { return path_; }

  void Write(const std::string& file, std::string_view bytes) const {
    std::ofstream(file, std::ios::binary | std::ios::trunc) << bytes;
  }

 private:
  std::string path_;
};

}  // namespace kvorum::fuzz
