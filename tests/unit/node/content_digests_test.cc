#include "server/node/content_digests.h"

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "client/metadata_cache.h"
#include "server/metadata/record_codec.h"
#include "tests/unit/commands/random_commands.h"

namespace kvorum {
namespace {

struct TaskHost : NodeHost {
  void Post(std::function<void(Now)> task) override { tasks.push_back(std::move(task)); }
  void OnStorageFailure(const absl::Status&) override {}
  void OnRetired(Retirement) override {}
  void RunOne() {
    const auto task = std::move(tasks.front());
    tasks.pop_front();
    task({});
  }

  std::deque<std::function<void(Now)>> tasks;
};

class ContentDigestsTest : public testing::Test {
 protected:
  void Ask() {
    digests.Make([this](const auto& made) { answers.push_back(made); });
  }

  TaskHost host;
  RandomCommands commands{7};
  ContentDigests digests{host, [this] { return commands.world().shared_image(); }};
  std::vector<absl::StatusOr<ContentDigest>> answers;
};

// Compares the digests with a broker's copy that is built from the streamed log.
TEST_F(ContentDigestsTest, AreWhatACopyOfTheLogAddsUpTo) {
  client::MetadataCache copy;
  copy.OnSnapshotBegin();
  copy.OnSnapshotEnd({});
  size_t copied = 0;
  for (int step = 1; step <= 800; ++step) {
    commands.Step();
    const auto& log = commands.world().log();
    for (; copied < log.size(); ++copied) {
      const auto& [offset, record] = log[copied];
      client::CommittedRecords commit{.from = offset.value()};
      commit.to.set_offset(offset.value() + 1);
      if (!IsPrivate(record)) {
        *commit.records.Add() = record;
      }
      const auto error = copy.OnCommit(commit);
      ASSERT_FALSE(error.has_value()) << error->message;
    }
    if (step % 100 == 0) {
      answers.clear();
      Ask();
      while (!host.tasks.empty()) {
        host.RunOne();
      }
      ASSERT_EQ(answers.size(), 1u);
      ASSERT_TRUE(answers[0].ok());
      ASSERT_EQ(answers[0]->value, copy.digest()) << "step " << step;
      v1::Position position;
      position.set_offset(answers[0]->of.end_offset.value());
      EXPECT_EQ(copy.DigestAt(position), copy.digest());
    }
  }
}

TEST_F(ContentDigestsTest, WhoAsksWhileOneIsMadeGetsTheNext) {
  Ask();
  for (int step = 0; step < 50; ++step) {
    commands.Step();
  }
  Ask();
  Ask();
  while (answers.empty()) {
    host.RunOne();
  }
  ASSERT_EQ(answers.size(), 1u);
  while (!host.tasks.empty()) {
    host.RunOne();
  }
  ASSERT_EQ(answers.size(), 3u);
  EXPECT_LT(answers[0]->of.end_offset, answers[1]->of.end_offset);
  EXPECT_EQ(answers[1]->value, answers[2]->value);
  EXPECT_NE(answers[0]->value, answers[1]->value);
}

TEST_F(ContentDigestsTest, AStopIsTold) {
  Ask();
  Ask();
  digests.FailWaiting(absl::UnavailableError("stops"));
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_FALSE(answers[0].ok());
  while (!host.tasks.empty()) {
    host.RunOne();
  }
  EXPECT_EQ(answers.size(), 2u);
}

}  // namespace
}  // namespace kvorum
