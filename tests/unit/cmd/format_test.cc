#include "server/offline/format.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>

#include "server/offline/initial_voters.h"
#include "storage/datadir/birth_file.h"
#include "storage/datadir/waiting_identity.h"

namespace kvorum {
namespace {

using ::testing::HasSubstr;

constexpr char kFirst[] = "8925d228-4b37-41b8-82ee-f18e72c957ed";
constexpr char kSecond[] = "71ca32b5-587d-4d1f-bc8f-aa6b4e085ee5";

std::string TwoVoters() { return std::string("2@c2:7401:") + kSecond + ",1@[::1]:7401:" + kFirst; }

class FormatTest : public ::testing::Test {
 protected:
  FormatTest() {
    std::string pattern = ::testing::TempDir() + "/kvorum-format-XXXXXX";
    EXPECT_NE(::mkdtemp(pattern.data()), nullptr);
    directory_ = pattern;
  }
  ~FormatTest() override { std::filesystem::remove_all(directory_); }

  std::string directory_;
};

TEST(InitialVotersTest, AreSortedByNodeId) {
  const auto voters = ParseInitialVoters(TwoVoters());
  ASSERT_TRUE(voters.ok()) << voters.status();
  ASSERT_EQ(voters->size(), 2u);
  EXPECT_EQ((*voters)[0].key, (ReplicaKey{NodeId(1), *Uuid::Parse(kFirst)}));
  EXPECT_EQ((*voters)[0].host, "::1");
  EXPECT_EQ((*voters)[1].host, "c2");
  EXPECT_EQ((*voters)[1].port, 7401);
}

TEST(InitialVotersTest, MayHaveSpacesAndACommaAtTheEnd) {
  std::string spaced = TwoVoters() + ",";
  spaced.replace(spaced.find(','), 1, ", ");
  const auto voters = ParseInitialVoters(spaced);
  ASSERT_TRUE(voters.ok()) << voters.status();
  EXPECT_EQ(*voters, *ParseInitialVoters(TwoVoters()));
}

TEST(InitialVotersTest, MalformedListsAreRefused) {
  const std::string id = kFirst;
  const std::vector<std::string> malformed = {
      "",
      ",",
      "1@c1:7401",
      "c1:7401:" + id,
      "1@c1:" + id,
      "-1@c1:7401:" + id,
      "x@c1:7401:" + id,
      "1@:7401:" + id,
      "1@c1:0:" + id,
      "1@0.0.0.0:7401:" + id,
      "1@c1:7401:not-a-uuid",
      "1@c1:7401:00000000-0000-0000-0000-000000000000",
      "1@c1:7401:" + id + ",1@c2:7401:" + kSecond,
      "1@c1:7401:" + id + ",2@c2:7401:" + id,
  };
  for (const std::string& text : malformed) {
    EXPECT_FALSE(ParseInitialVoters(text).ok()) << text;
  }
}

TEST(GenerationTest, IsTheSameForAllNodesAndDiffersBetweenClusters) {
  const auto voters = *ParseInitialVoters(TwoVoters());
  const auto reversed =
      *ParseInitialVoters(std::string("1@[::1]:7401:") + kFirst + ",2@c2:7401:" + kSecond);
  EXPECT_EQ(GenerationOf("a", voters), GenerationOf("a", reversed));
  EXPECT_NE(GenerationOf("a", voters), GenerationOf("b", voters));
  EXPECT_NE(GenerationOf("a", voters), GenerationOf("a", {voters[0]}));
}

TEST_F(FormatTest, WritesTheIdentityOfTheNode) {
  const auto voters = *ParseInitialVoters(TwoVoters());
  const std::string data_dir = directory_ + "/new/node2";
  const auto formatted =
      Format({.data_dir = data_dir, .cluster_id = "c-1", .node_id = 2, .initial_voters = voters});
  ASSERT_TRUE(formatted.ok()) << formatted.status();
  const auto read = ReadMetaProperties(data_dir);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(*read, *formatted);
  EXPECT_EQ(read->directory_id, *Uuid::Parse(kSecond));
  EXPECT_EQ(read->generation, GenerationOf("c-1", voters));
}

// A container that formats before it runs does so at each start.
TEST_F(FormatTest, TheSameRequestAgainChangesNothing) {
  const FormatRequest request{.data_dir = directory_,
                              .cluster_id = "c-1",
                              .node_id = 1,
                              .initial_voters = *ParseInitialVoters(TwoVoters())};
  const auto first = Format(request);
  ASSERT_TRUE(first.ok()) << first.status();
  const auto again = Format(request);
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(*again, *first);
}

TEST_F(FormatTest, ANodeThatJoinsKeepsTheDirectoryIdThatWasDrawn) {
  FormatRequest request{.data_dir = directory_,
                        .cluster_id = "c-1",
                        .node_id = 4,
                        .initial_voters = {},
                        .generation = 77};
  const auto first = Format(request);
  ASSERT_TRUE(first.ok()) << first.status();
  const auto again = Format(request);
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->directory_id, first->directory_id);
  request.directory_id = kSecond;
  EXPECT_TRUE(absl::IsAlreadyExists(Format(request).status())) << "that is another one";
  request.directory_id = first->directory_id.ToString();
  EXPECT_TRUE(Format(request).ok());
}

TEST_F(FormatTest, RefusesADirectoryThatAnotherRequestFormatted) {
  const FormatRequest request{.data_dir = directory_,
                              .cluster_id = "c-1",
                              .node_id = 1,
                              .initial_voters = *ParseInitialVoters(TwoVoters())};
  ASSERT_TRUE(Format(request).ok());
  const auto expect_refused = [&](const std::function<void(FormatRequest&)>& change) {
    FormatRequest another = request;
    change(another);
    const auto again = Format(another);
    EXPECT_EQ(again.status().code(), absl::StatusCode::kAlreadyExists);
    EXPECT_THAT(std::string(again.status().message()), HasSubstr("already formatted for node 1"));
  };
  expect_refused([](FormatRequest& r) { r.cluster_id = "c-2"; });
  expect_refused([](FormatRequest& r) { r.node_id = 2; });
  expect_refused([](FormatRequest& r) { r.generation = 5; });
  expect_refused([](FormatRequest& r) { r.initial_voters.pop_back(); });
  expect_refused([](FormatRequest& r) { r.initial_voters[1].port = 1; });
  EXPECT_EQ(ReadMetaProperties(directory_)->cluster_id, "c-1");
}

// Else it would be found out when the node is started, and a cluster counts on it.
TEST_F(FormatTest, RefusesADirectoryThatEverybodyMayWriteTo) {
  const std::string volume = directory_ + "/volume";
  std::filesystem::create_directory(volume);
  std::filesystem::permissions(volume, std::filesystem::perms::all);
  FormatRequest request{.data_dir = volume,
                        .cluster_id = "c-1",
                        .node_id = 1,
                        .initial_voters = *ParseInitialVoters(TwoVoters())};
  const auto refused = Format(request);
  EXPECT_TRUE(absl::IsFailedPrecondition(refused.status())) << refused.status();
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr(volume + "/kvorum"));
  EXPECT_TRUE(std::filesystem::is_empty(volume));
  request.data_dir = volume + "/kvorum";
  EXPECT_TRUE(Format(request).ok()) << "as the message says";
}

TEST_F(FormatTest, RefusesANodeThatIsNotInTheList) {
  const auto result = Format({.data_dir = directory_,
                              .cluster_id = "c-1",
                              .node_id = 3,
                              .initial_voters = *ParseInitialVoters(TwoVoters())});
  EXPECT_THAT(std::string(result.status().message()), HasSubstr("no node 3"));
}

TEST_F(FormatTest, RefusesBadClusterIds) {
  for (const std::string& id : {std::string(), std::string(65, 'x'), std::string("a b"),
                                std::string("a;b"), std::string("\xc3\xa9")}) {
    EXPECT_FALSE(Format({.data_dir = directory_,
                         .cluster_id = id,
                         .node_id = 1,
                         .initial_voters = *ParseInitialVoters(TwoVoters())})
                     .ok())
        << id;
  }
}

TEST_F(FormatTest, PreparesANodeThatJoins) {
  const auto formatted = Format({.data_dir = directory_,
                                 .cluster_id = "c-1",
                                 .node_id = 4,
                                 .initial_voters = {},
                                 .generation = 77});
  ASSERT_TRUE(formatted.ok()) << formatted.status();
  EXPECT_EQ(*ReadMetaProperties(directory_), *formatted);
  EXPECT_EQ(formatted->generation, 77u);
  EXPECT_FALSE(formatted->directory_id.is_zero()) << "one was drawn";
  EXPECT_TRUE(formatted->initial_voters.empty());
}

TEST_F(FormatTest, GivesANodeThatJoinsTheDirectoryIdItIsTold) {
  FormatRequest request{.data_dir = directory_,
                        .cluster_id = "c-1",
                        .node_id = 4,
                        .initial_voters = {},
                        .generation = 77,
                        .directory_id = "no uuid"};
  EXPECT_FALSE(Format(request).ok());
  request.directory_id = kFirst;
  request.generation = std::nullopt;
  EXPECT_FALSE(Format(request).ok()) << "of which quorum?";
  request.generation = 77;
  request.node_id = -1;
  EXPECT_FALSE(Format(request).ok());
  request.node_id = 4;
  const auto formatted = Format(request);
  ASSERT_TRUE(formatted.ok()) << formatted.status();
  EXPECT_EQ(formatted->directory_id, *Uuid::Parse(kFirst));
}

TEST(RandomIdTest, DrawsVersionFourUuidsThatDiffer) {
  const std::string id = RandomId();
  EXPECT_TRUE(Uuid::Parse(id).has_value()) << id;
  EXPECT_EQ(id[14], '4');
  EXPECT_THAT(std::string("89ab"), HasSubstr(std::string(1, id[19])));
  EXPECT_NE(id, RandomId());
}

TEST_F(FormatTest, ADiskOfAListMayNotVoteYetUnlessTheDisksDrewTheirIds) {
  FormatRequest request{.data_dir = directory_ + "/a",
                        .cluster_id = "c-1",
                        .node_id = 1,
                        .initial_voters = *ParseInitialVoters(TwoVoters())};
  ASSERT_TRUE(Format(request).ok());
  EXPECT_EQ(ReadBirthFile(request.data_dir)->state, ClaimState::kPending);
  request.data_dir = directory_ + "/b";
  request.has_drawn_ids = true;
  ASSERT_TRUE(Format(request).ok());
  EXPECT_EQ(ReadBirthFile(request.data_dir)->state, ClaimState::kConfirmed);
  request = {.data_dir = directory_ + "/c",
             .cluster_id = "c-1",
             .node_id = 1,
             .initial_voters = {request.initial_voters.front()}};
  ASSERT_TRUE(Format(request).ok());
  EXPECT_EQ(ReadBirthFile(request.data_dir)->state, ClaimState::kConfirmed)
      << "it has nobody to ask";
}

TEST_F(FormatTest, ADiskThatNeverVotedCanBeFormattedAnewToJoin) {
  const Uuid fresh = *Uuid::Parse("0d7a3a1c-2f0d-4a53-9a55-0f0a4d1f2b01");
  const std::string data_dir = directory_ + "/a";
  ASSERT_TRUE(Format({.data_dir = data_dir,
                      .cluster_id = "c-1",
                      .node_id = 1,
                      .initial_voters = *ParseInitialVoters(TwoVoters())})
                  .ok());
  const auto next = DrawNextIdentity(data_dir, NodeId(1), fresh);
  ASSERT_TRUE(next.ok()) << next.status();
  EXPECT_EQ(*DrawNextIdentity(data_dir, NodeId(1), *Uuid::Parse(kFirst)), *next) << "drawn once";
  ASSERT_TRUE(RemoveFormat(data_dir).ok());
  EXPECT_TRUE(WaitingIdentity::Take(data_dir, NodeId(1), *Uuid::Parse(kFirst)).ok());
  const auto joined = Format({.data_dir = data_dir,
                              .cluster_id = "c-1",
                              .node_id = 1,
                              .initial_voters = {},
                              .generation = 7,
                              .directory_id = next->directory_id.ToString()});
  ASSERT_TRUE(joined.ok()) << joined.status();
  EXPECT_EQ(ReadBirthFile(data_dir)->state, ClaimState::kConfirmed);
}

}  // namespace
}  // namespace kvorum
