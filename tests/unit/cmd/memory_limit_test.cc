#include "server/daemon/memory_limit.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace kvorum {
namespace {

class MemoryLimitTest : public ::testing::Test {
 protected:
  ~MemoryLimitTest() override { std::filesystem::remove_all(root_); }

  void Create(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories((root_ / name).parent_path());
    std::ofstream(root_ / name) << text;
  }

  const std::filesystem::path root_ = ::testing::TempDir() + "cgroups-" + std::to_string(getpid());
};

TEST_F(MemoryLimitTest, AnAncestorOfTheCgroupCanHaveTheLowestLimit) {
  Create("proc/self/cgroup", "0::/system.slice/kvorumd.service\n");
  Create("sys/fs/cgroup/system.slice/kvorumd.service/memory.max", "max\n");
  EXPECT_EQ(FindMemoryLimit(root_), sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));
  Create("sys/fs/cgroup/system.slice/memory.max", "5000000\n");
  EXPECT_EQ(FindMemoryLimit(root_), 5'000'000);
}

TEST_F(MemoryLimitTest, AContainerOfVersionOneSeesItsCgroupAtTheRoot) {
  Create("proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n");
  Create("sys/fs/cgroup/memory/memory.limit_in_bytes", "7000000\n");
  EXPECT_EQ(FindMemoryLimit(root_), 7'000'000);
}

}  // namespace
}  // namespace kvorum
