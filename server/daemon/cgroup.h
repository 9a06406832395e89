#pragma once

#include <filesystem>
#include <istream>
#include <string_view>
#include <vector>

namespace kvorum {

// Returns the folders of this process's cgroup and of its ancestors in which `controller`, such as
// "cpu", can have a limit. `groups` has the text of /proc/self/cgroup, and `root` contains `sys`.
std::vector<std::filesystem::path> CgroupFolders(std::istream& groups,
                                                 const std::filesystem::path& root,
                                                 std::string_view controller);

}  // namespace kvorum
