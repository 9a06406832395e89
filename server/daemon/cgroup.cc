#include "server/daemon/cgroup.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_split.h"

namespace kvorum {

std::vector<std::filesystem::path> CgroupFolders(std::istream& groups,
                                                 const std::filesystem::path& root,
                                                 std::string_view controller) {
  std::vector<std::filesystem::path> folders;
  for (std::string line; std::getline(groups, line);) {
    // A line has an id, the controllers and a path. Version 2 of cgroups names no controller.
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3) {
      continue;
    }
    const std::vector<std::string> controllers = absl::StrSplit(fields[1], ',');
    if (!fields[1].empty() && std::ranges::count(controllers, controller) == 0) {
      continue;
    }
    std::filesystem::path folder = root / "sys/fs/cgroup" / (fields[1].empty() ? "" : controller);
    for (const std::filesystem::path& name : std::filesystem::path(fields[2])) {
      folder /= name.relative_path();
      folders.push_back(folder);
    }
  }
  return folders;
}

}  // namespace kvorum
