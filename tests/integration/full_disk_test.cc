// Tests controllers whose disks are filled by other files. Each has its own small file system.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/integration/test_util.h"
#include "tests/support/small_disk.h"

namespace kvorum::testing {
namespace {

constexpr int kDiskMegabytes = 64;
constexpr int kNoRoom = 75;  // kvorumd's exit code for a full disk

class FullDiskTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (const std::optional<std::string> why = WhyNoSmallDisks()) {
      GTEST_SKIP() << *why;
    }
    ClusterOptions options = QuietOptions();
    for (int i = 0; i < options.controllers; ++i) {
      disks_.push_back(std::make_unique<SmallDisk>(fmt::format("{}/disk-{}", directory_.path(), i),
                                                   kDiskMegabytes));
      options.data_dirs.push_back(disks_.back()->path() + "/data");
    }
    cluster_ = std::make_unique<Cluster>(options);
    cluster_->StartAll();
    ASSERT_GE(cluster_->WaitForLeader(), 0);
    // Two controllers can elect a leader while the third is still starting, which needs free space.
    ASSERT_TRUE(AwaitConvergence(*cluster_).has_value());
    client_ = cluster_->MakeClient();
  }

  bool IsGrowthRefused() {
    const auto put = client_->PutEntry(MakePut("grown", "value"));
    return !put.ok() && put.error().reason == v1::DISK_SPACE_LOW;
  }

  TemporaryDirectory directory_{"kvorum-full-disk"};
  std::vector<std::unique_ptr<SmallDisk>> disks_;
  std::unique_ptr<Cluster> cluster_;
  std::unique_ptr<client::ControllerClient> client_;
};

TEST_F(FullDiskTest, ASnapshotWithoutRoomEndsNobody) {
  ASSERT_TRUE(client_->PutEntry(MakePut("a", "1")).ok());
  for (const auto& disk : disks_) {
    disk->Fill();
  }
  const CommandResult made =
      RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster_->endpoints(),
                  "--timeout", "5s", "snapshot", "make"});
  for (int i = 0; i < cluster_->size(); ++i) {
    EXPECT_TRUE(cluster_->process(i).is_running()) << made.output << cluster_->ReadLog(i);
  }
  EXPECT_EQ(ListAll(*client_), (Entries{{"a", "1"}}));
}

TEST_F(FullDiskTest, GrowthIsRefusedWhileAMajorityIsFullAndComesBackByItself) {
  ASSERT_TRUE(client_->PutEntry(MakePut("a", "1")).ok());
  disks_[0]->Fill();
  disks_[1]->Fill();
  ASSERT_TRUE(Eventually([this] { return IsGrowthRefused(); }));
  v1::DeleteEntryRequest deletion;
  deletion.set_key("a");
  EXPECT_TRUE(client_->DeleteEntry(deletion).ok()) << "what makes room goes on";
  disks_[0]->Clear();
  EXPECT_TRUE(
      Eventually([this] { return client_->PutEntry(MakePut("c", "1")).ok(); }, seconds(40)));
}

TEST_F(FullDiskTest, AStartWithoutRoomSaysSoAndOneWithRoomFollows) {
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(client_->PutEntry(MakePut(fmt::format("k/{}", i), std::string(50'000, 'v'))).ok());
  }
  const int follower = (cluster_->WaitForLeader() + 1) % cluster_->size();
  cluster_->Kill(follower);
  SmallDisk& disk = *disks_[static_cast<size_t>(follower)];
  for (const int64_t left : {0, 20'000, 200'000}) {
    std::filesystem::remove(disk.path() + "/data/ballast");
    disk.Fill(left);
    cluster_->Start(follower);
    const bool ended = Eventually([&] {
      return !cluster_->process(follower).is_running() || cluster_->Describe(follower).has_value();
    });
    ASSERT_TRUE(ended) << cluster_->ReadLog(follower);
    if (cluster_->process(follower).is_running()) {
      cluster_->Kill(follower);
    } else {
      EXPECT_EQ(cluster_->process(follower).Wait(), kNoRoom) << cluster_->ReadLog(follower);
      EXPECT_TRUE(Contains(cluster_->ReadLog(follower), "no space left"));
    }
    disk.Clear();
  }
  cluster_->Start(follower);
  EXPECT_TRUE(AwaitConvergence(*cluster_).has_value()) << cluster_->ReadLog(follower);
}

}  // namespace
}  // namespace kvorum::testing
