#include "server/daemon/memory_limit.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "server/base/exit_codes.h"
#include "server/daemon/process_memory.h"

namespace kvorum {
namespace {

constexpr int64_t kMebibyte = 1 << 20;

class MemoryLimitTest : public ::testing::Test {
 protected:
  ~MemoryLimitTest() override { std::filesystem::remove_all(root_); }

  void Create(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories((root_ / name).parent_path());
    std::ofstream(root_ / name) << text;
  }

  void Limit(const std::string& name, int64_t mebibytes) const {
    Create("proc/self/cgroup", "0::/\n");
    Create("sys/fs/cgroup/" + name, std::to_string(mebibytes * kMebibyte));
  }

  ProcessMemory Start(int64_t memory_bytes = 0) const {
    ServerConfig config;
    config.data_dir = root_;
    config.memory_bytes = memory_bytes;
    return ProcessMemory(config, root_);
  }

  const std::filesystem::path root_ = ::testing::TempDir() + "cgroups-" + std::to_string(getpid());
};

TEST_F(MemoryLimitTest, AnAncestorOfTheCgroupCanHaveTheLowestLimit) {
  Create("proc/self/cgroup", "0::/system.slice/kvorumd.service\n");
  Create("sys/fs/cgroup/system.slice/kvorumd.service/memory.max", "max\n");
  EXPECT_EQ(FindMemoryLimits(root_).hard, sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));
  Create("sys/fs/cgroup/system.slice/memory.max", "5000000\n");
  EXPECT_EQ(FindMemoryLimits(root_).hard, 5'000'000);
}

TEST_F(MemoryLimitTest, AContainerOfVersionOneSeesItsCgroupAtTheRoot) {
  Create("proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n");
  Create("sys/fs/cgroup/memory/memory.limit_in_bytes", "7000000\n");
  EXPECT_EQ(FindMemoryLimits(root_).hard, 7'000'000);
}

TEST_F(MemoryLimitTest, TheCapacityFollowsTheLowerLimitWhileItChanges) {
  Limit("memory.max", 1024);
  ProcessMemory memory = Start();
  EXPECT_EQ(memory.Adopt(0, 0), 576 * kMebibyte);
  Limit("memory.high", 512);
  EXPECT_EQ(memory.Read(), 192 * kMebibyte);
  Limit("memory.max", 384);
  EXPECT_EQ(memory.Read(), 96 * kMebibyte);
  EXPECT_EQ(Start(1024 * kMebibyte).Read(), 576 * kMebibyte) << "the setting overrides both";
}

TEST_F(MemoryLimitTest, ANewLimitBelowTheStoredDataStopsTheController) {
  Limit("memory.max", 1024);
  Limit("memory.high", 384);
  EXPECT_EQ(Start().InitialCapacity(), 576 * kMebibyte);
  EXPECT_EXIT(Start().Adopt(100 * kMebibyte, 192 * kMebibyte),
              ::testing::ExitedWithCode(kExitUsage), "memory.high is 384 MiB.*at least 512MiB");
  EXPECT_EXIT(Start(384 * kMebibyte).Adopt(100 * kMebibyte, 192 * kMebibyte),
              ::testing::ExitedWithCode(kExitUsage), "memory-bytes is 384 MiB");
}

TEST_F(MemoryLimitTest, ARestartDoesNotFailForAFullMemory) {
  Limit("memory.max", 1024);
  EXPECT_EQ(Start().Adopt(600 * kMebibyte, 700 * kMebibyte), 576 * kMebibyte);
  Limit("memory.high", 384);
  ProcessMemory first = Start();
  EXPECT_EQ(first.Adopt(90 * kMebibyte, 100 * kMebibyte), 96 * kMebibyte);
  first.Read();
  EXPECT_EQ(Start().InitialCapacity(), 96 * kMebibyte);
  EXPECT_EQ(Start().Adopt(100 * kMebibyte, 120 * kMebibyte), 96 * kMebibyte);
}

TEST(DataCapacityTest, TheNamedMemoryIsTheLeastThatHoldsTheData) {
  for (int64_t capacity = 1'000; capacity < 100'000 * kMebibyte; capacity = capacity * 3 + 1) {
    const int64_t mebibytes = MebibytesForCapacity(capacity);
    EXPECT_GE(DataCapacityOf(mebibytes * kMebibyte), capacity);
    EXPECT_LT(DataCapacityOf((mebibytes - 1) * kMebibyte), capacity);
  }
}

}  // namespace
}  // namespace kvorum
