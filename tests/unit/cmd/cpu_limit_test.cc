#include "server/daemon/cpu_limit.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace kvorum {
namespace {

class CpuLimitTest : public ::testing::Test {
 protected:
  ~CpuLimitTest() override { std::filesystem::remove_all(root_); }

  void Create(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories((root_ / name).parent_path());
    std::ofstream(root_ / name) << text;
  }

  const std::filesystem::path root_ = ::testing::TempDir() + "quotas-" + std::to_string(getpid());
};

TEST_F(CpuLimitTest, TheLowestQuotaOfTheCgroupAndItsAncestorsCounts) {
  Create("proc/self/cgroup", "0::/pod/container\n");
  Create("sys/fs/cgroup/pod/container/cpu.max", "max 100000\n");
  EXPECT_EQ(LimitCoresByCgroup(64, root_), 64);
  Create("sys/fs/cgroup/pod/cpu.max", "650000 100000\n");
  EXPECT_EQ(LimitCoresByCgroup(64, root_), 6.5);
  EXPECT_EQ(LimitCoresByCgroup(4, root_), 4);
}

TEST_F(CpuLimitTest, VersionOneMountsTwoControllersTogether) {
  Create("proc/self/cgroup", "5:cpuset:/other\n4:cpu,cpuacct:/docker/1\n");
  Create("sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
  Create("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  EXPECT_EQ(LimitCoresByCgroup(64, root_), 64);
  Create("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "400000\n");
  EXPECT_EQ(LimitCoresByCgroup(64, root_), 4);
}

TEST_F(CpuLimitTest, ThereIsAnEtcdLoopForEveryTwoCoresFromOneToEight) {
  EXPECT_EQ(EtcdLoopsFor(0.25), 1U);
  EXPECT_EQ(EtcdLoopsFor(3.9), 1U);
  EXPECT_EQ(EtcdLoopsFor(6.5), 3U);
  EXPECT_EQ(EtcdLoopsFor(128), 8U);
}

}  // namespace
}  // namespace kvorum
