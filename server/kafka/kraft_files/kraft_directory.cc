#include "server/kafka/kraft_files/kraft_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "client/common/text/value_parser.h"
#include "server/base/status_macros.h"

namespace kvorum::kafka {
namespace {

namespace fs = std::filesystem;

constexpr size_t kMaxLogFileBytes = size_t{2} << 30;  // Kafka's positions have 31 bits

absl::Status ReadSegmentFile(const fs::path& path, int64_t base_offset, bool is_last,
                             KraftLogReader& reader) {
  std::error_code error;
  const size_t size = fs::file_size(path, error);  // a running KRaft may append more
  std::ifstream file(path, std::ios::binary);
  if (error || !file.is_open()) {
    return Unreadable(path, error ? error.message() : std::strerror(errno));
  }
  std::string window;
  const auto read = [&](size_t position) -> absl::StatusOr<std::string_view> {
    window.resize(std::min(size - position, KraftLogReader::kWindowBytes));
    if (!file.seekg(static_cast<std::streamoff>(position))
             .read(window.data(), std::ssize(window))) {
      return Unreadable(path, "a read failed, or the file was truncated meanwhile");
    }
    return std::string_view(window);
  };
  return reader.ReadSegment(path, base_offset, read, is_last);
}

// Asks whether Java's FileChannel lock is held, without taking it.
bool IsLockHeld(const fs::path& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) {
    return false;
  }
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  const bool is_held = ::fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  ::close(fd);
  return is_held;
}

// Returns the number that all of `digits` spell.
template <typename Number>
std::optional<Number> ParseNameDigits(std::string_view digits) {
  Number number = 0;
  const char* end = digits.data() + digits.size();
  const auto [next, error] = std::from_chars(digits.data(), end, number);
  return error == std::errc() && next == end && number >= 0 ? std::optional(number) : std::nullopt;
}

// The files of a metadata partition that matter to the import.
struct LogFiles {
  std::map<std::pair<int64_t, int32_t>, fs::path> snapshots;  // by end offset and epoch
  std::map<int64_t, fs::path> segments;                       // by base offset
  std::map<int64_t, fs::path> indexes;                        // likewise
  std::map<std::string, fs::path> unfinished_snapshots;

  absl::Status Add(const fs::path& path) {
    const std::string stem = path.stem();
    const std::string extension = path.extension();
    const size_t dash = stem.find('-');
    const auto offset = ParseNameDigits<int64_t>(std::string_view(stem).substr(0, dash));
    const auto epoch = ParseNameDigits<int32_t>(std::string_view(stem).substr(dash + 1));
    const bool has_epoch = dash != std::string::npos;
    if (path.filename() == kMoveMarkerFile) {
      return absl::OkStatus();
    }
    if (extension == ".part" && stem.ends_with(".checkpoint")) {
      unfinished_snapshots[stem] = path;
    } else if (extension == ".checkpoint" && offset.has_value() && has_epoch && epoch.has_value()) {
      snapshots[{*offset, *epoch}] = path;
    } else if ((extension == ".log" || extension == ".index") && offset.has_value() && !has_epoch) {
      (extension == ".log" ? segments : indexes)[*offset] = path;
    } else if (extension == ".checkpoint" || extension == ".log" || extension == ".swap") {
      return absl::DataLossError(path.string() + ": KRaft does not write a file of this name");
    }
    return absl::OkStatus();
  }
};

absl::StatusOr<LogFiles> ListLogFiles(const fs::path& directory) {
  LogFiles files;
  std::error_code error;
  for (fs::directory_iterator at(directory, error), end; !error && at != end; at.increment(error)) {
    KVORUM_RETURN_IF_ERROR(files.Add(at->path()));
  }
  if (error) {
    return Unreadable(directory, error.message());
  }
  return files;
}

absl::StatusOr<KraftLog> ReadLogFiles(const LogFiles& files, KraftLogReader::Depth depth,
                                      bool reads_all) {
  KraftLogReader reader(depth);
  OffsetAndEpoch start{Offset(0), Epoch(0)};
  if (!files.snapshots.empty()) {
    const auto& [id, path] = *files.snapshots.rbegin();
    start = {Offset(id.first), Epoch(id.second)};
    KVORUM_ASSIGN_OR_RETURN(const std::string bytes, ReadWholeFile(path, kMaxLogFileBytes));
    KVORUM_RETURN_IF_ERROR(reader.ReadSnapshot(path, start, bytes));
  }
  for (auto at = files.segments.begin(); at != files.segments.end(); ++at) {
    const bool is_last = std::next(at) == files.segments.end();
    if (reads_all || is_last || std::next(at)->first > start.offset.value()) {
      KVORUM_RETURN_IF_ERROR(ReadSegmentFile(at->second, at->first, is_last, reader));
    }
  }
  return reader.Finish();
}

}  // namespace

absl::StatusOr<KraftDirectory> OpenKraftDirectory(const std::string& path) {
  KraftDirectory directory;
  directory.path = (fs::path(path) / "").lexically_normal().parent_path();
  if (directory.path.filename() == kMetadataPartition) {
    directory.path = directory.path.has_parent_path() ? directory.path.parent_path() : ".";
  }
  const fs::path file = directory.path / "meta.properties";
  KVORUM_ASSIGN_OR_RETURN(Properties properties, ReadPropertiesFile(file));
  const int64_t node_id = ParseWhole(properties["node.id"]).value.value_or(-1);
  directory.cluster_id = properties["cluster.id"];
  if (properties["version"] != "1" || node_id < 0 || node_id > INT32_MAX ||
      directory.cluster_id.empty()) {
    return Unreadable(file, "it lacks version=1, node.id or cluster.id, so it is not KRaft's");
  }
  directory.node_id = static_cast<int32_t>(node_id);
  directory.directory_id = ParseKafkaId(properties["directory.id"]).value_or(Uuid());
  directory.is_in_use = IsLockHeld(directory.path / ".lock");
  return directory;
}

bool HasKraftLog(const KraftDirectory& directory) {
  std::error_code error;
  const fs::path folder = directory.path / kMetadataPartition;
  const absl::StatusOr<LogFiles> files = ListLogFiles(folder);
  if (!files.ok()) {
    return fs::exists(folder, error);
  }
  const auto has_bytes = [&error](const auto& one) { return fs::file_size(one.second, error) > 0; };
  return (!files->snapshots.empty() && files->snapshots.rbegin()->first.first > 0) ||
         std::ranges::any_of(files->segments, has_bytes);
}

absl::StatusOr<KraftLog> ReadKraftLog(const KraftDirectory& directory,
                                      KraftLogReader::Depth depth) {
  KVORUM_ASSIGN_OR_RETURN(const LogFiles files, ListLogFiles(directory.path / kMetadataPartition));
  // The segments before the snapshot can prove that this log continues an older copy. They are not
  // needed for the contents, so their damage is ignored.
  const bool wants_all = depth == KraftLogReader::Depth::kHashes;
  absl::StatusOr<KraftLog> read = ReadLogFiles(files, depth, wants_all);
  if (!read.ok() && wants_all) {
    read = ReadLogFiles(files, depth, /*reads_all=*/false);
  }
  KVORUM_ASSIGN_OR_RETURN(KraftLog log, std::move(read));
  // Only its index shows that the last segment is missing.
  for (const auto& [offset, path] : files.indexes) {
    if (offset >= log.end.offset.value() && !files.segments.contains(offset)) {
      return absl::DataLossError(fmt::format("{}, offset {}: the segment of this index is missing",
                                             path.string(), offset));
    }
  }
  for (const auto& [name, path] : files.unfinished_snapshots) {
    log.notes.push_back(path.string() + " is an unfinished snapshot and is left out.");
  }
  return log;
}

}  // namespace kvorum::kafka
