#pragma once

#include <sys/types.h>

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace kvorum {

// Writes an output file so that readers see either the old contents or all of the new ones. The
// data goes to PATH.part, which Commit renames and the destructor otherwise removes. Symbolic links
// are followed and stay in place.
//
// A stream is never replaced. It is written directly, and so not atomically, or it is refused. A
// stream is a pipe, a character device, or an open descriptor such as /dev/fd/3. Directories,
// sockets and block devices are always refused. Use from one thread.
class AtomicFile {
 public:
  static constexpr mode_t kOwnerOnly = 0600;
  static constexpr mode_t kWorldReadable = 0644;

  struct Options {
    mode_t mode = kOwnerOnly;  // before the umask; a stream keeps its own
    bool allows_stream = false;
  };

  // Fails if another process is writing the same file. Waits until a named pipe has a reader.
  static absl::StatusOr<std::unique_ptr<AtomicFile>> Open(const std::string& path,
                                                          const Options& options);
  ~AtomicFile();
  AtomicFile(const AtomicFile&) = delete;
  AtomicFile& operator=(const AtomicFile&) = delete;

  bool is_stream() const { return part_.empty(); }
  bool is_terminal() const;

  absl::Status Write(std::string_view bytes);
  // Discards everything written so far. REQUIRES: !is_stream().
  absl::Status Truncate();
  // Syncs the data and replaces the old file. Call it once, last.
  absl::Status Commit();

 private:
  AtomicFile() = default;
  absl::Status OpenStream();
  absl::Status OpenPart(mode_t mode);

  std::string path_;
  std::string part_;  // empty for a stream
  int fd_ = -1;
};

// Opens, writes and commits an AtomicFile.
absl::Status WriteAtomicFile(const std::string& path, std::string_view bytes,
                             const AtomicFile::Options& options);

}  // namespace kvorum
