#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "client/common/text/spelling.h"

namespace kvorum::client::cli {

// A file that is there as a whole or not at all, and for its owner alone (mode 0600): written as
// PATH.part, which goes unless Finish succeeds. One thread. What fails says why; empty: nothing
// did.
class WholeFile {
 public:
  // Refused while another process writes the same file.
  static Reading<std::unique_ptr<WholeFile>> Begin(const std::string& path);
  ~WholeFile();
  WholeFile(const WholeFile&) = delete;
  WholeFile& operator=(const WholeFile&) = delete;

  std::string Write(std::string_view bytes);
  // Forgets what was written.
  std::string Restart();
  // Syncs it and gives it its name, in the place of what had that before.
  std::string Finish();

 private:
  explicit WholeFile(std::string path) : path_(std::move(path)), part_(path_ + ".part") {}
  std::string Open();

  const std::string path_;
  const std::string part_;
  int fd_ = -1;
};

// `bytes` as such a file, at once.
std::string WriteWholeFile(const std::string& path, std::string_view bytes);

}  // namespace kvorum::client::cli
