#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {

// Maps a regular file for reading, and holds a shared lock on it. etcd locks its database
// exclusively, so a running member's file is refused, and a stopped member cannot start meanwhile.
class MappedFile {
 public:
  // Errors name the file.
  static Reading<std::unique_ptr<MappedFile>> Open(const std::string& path);
  ~MappedFile();
  MappedFile(const MappedFile&) = delete;
  MappedFile& operator=(const MappedFile&) = delete;

  std::string_view bytes() const { return {static_cast<const char*>(address_), size_}; }

 private:
  MappedFile() = default;

  int fd_ = -1;
  void* address_ = nullptr;  // null if the file is empty
  size_t size_ = 0;
};

}  // namespace kvorum::client::cli
