#include "storage/datadir/export_marker.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>

#include "server/base/refusal_causes.h"
#include "storage/datadir/small_file.h"

namespace kvorum {
namespace {

std::string ExportMarkerPath(const std::string& data_dir) { return data_dir + "/exported"; }

}  // namespace

absl::Status MarkExported(const std::string& data_dir) {
  return WriteFileAtOnce(data_dir, ExportMarkerPath(data_dir),
                         "# Written by `kvorumd kafka export`.\n");
}

absl::Status UnmarkExported(const std::string& data_dir) {
  const std::string path = ExportMarkerPath(data_dir);
  if (::unlink(path.c_str()) != 0 && errno != ENOENT) {
    return ErrnoStatus("remove", path);
  }
  return SyncDirectory(data_dir);
}

absl::Status CheckNotExported(const std::string& data_dir) {
  if (::access(ExportMarkerPath(data_dir).c_str(), F_OK) != 0) {
    return absl::OkStatus();
  }
  return RefusalError(
      RefusalCause::kExported,
      fmt::format("{0} was exported to KRaft. If no KRaft controller has started from that export, "
                  "run `kvorumd kafka cancel-export --data-dir {0}`",
                  data_dir));
}

}  // namespace kvorum
