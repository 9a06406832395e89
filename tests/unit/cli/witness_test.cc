#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "client/cli/witness/witness_socket.h"
#include "client/cpp/src/witness_link.h"

namespace kvorum::client::cli {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class WitnessTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    path_ = folder_ + "/socket";
    path_.copy(address_.sun_path, path_.size());
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  std::string Listen() { return witness_.emplace(warn_).Listen(path_, 0600); }

  int ConnectAndSend(const std::string& text) {
    const int fd = ::socket(AF_UNIX, SOCK_STREAM, 0);
    EXPECT_EQ(::connect(fd, reinterpret_cast<sockaddr*>(&address_), sizeof(address_)), 0);
    EXPECT_EQ(::write(fd, text.data(), text.size()), std::ssize(text));
    return fd;
  }

  // A Unix socket delivers at once, so these rounds see all earlier events.
  std::vector<WitnessedLease> Exits() {
    std::vector<WitnessedLease> exits;
    for (int round = 0; round < 20; ++round) {
      std::ranges::copy(witness_.value().Poll(milliseconds(0)), std::back_inserter(exits));
    }
    return exits;
  }

  std::string folder_ = "/tmp/kvorum-test-XXXXXX";
  std::string path_;
  sockaddr_un address_{.sun_family = AF_UNIX};
  std::vector<std::string> warnings_;
  const WitnessSocket::OnWarning warn_ = [this](const auto& text) { warnings_.push_back(text); };
  std::optional<WitnessSocket> witness_;
};

TEST_F(WitnessTest, ReportsTheLastCompleteLineOfAClosedConnectionOnly) {
  ASSERT_EQ(Listen(), "");
  const int first = ConnectAndSend("1 10 3000\n2 20 3000\n3 3");
  const int second = ConnectAndSend("4 40 9000\n");
  ::shutdown(second, SHUT_WR);
  EXPECT_THAT(Exits(), IsEmpty());
  ::close(first);
  EXPECT_THAT(Exits(), ElementsAre(WitnessedLease{2, 20, milliseconds(3000)}));
  ::close(second);
  EXPECT_THAT(Exits(), ElementsAre(WitnessedLease{4, 40, milliseconds(9000)}));
}

TEST_F(WitnessTest, MalformedInputReportsNothing) {
  ASSERT_EQ(Listen(), "");
  for (const std::string& line :
       std::vector<std::string>{"\n", "1 2\n", "1 2 3 4\n", "-1 2 3\n", "1 2 0\n", "1 2 3x\n",
                                "4294967297 2 3\n", std::string(1000, '1')}) {
    ::close(ConnectAndSend("1 10 3000\n" + line));
    EXPECT_THAT(Exits(), IsEmpty()) << line;
    EXPECT_THAT(std::exchange(warnings_, {}), SizeIs(1)) << line;
  }
}

TEST_F(WitnessTest, ReplacesOnlyAStaleSocket) {
  std::ofstream(path_) << "data";
  EXPECT_THAT(Listen(), HasSubstr("not a socket"));
  ASSERT_TRUE(std::filesystem::remove(path_));
  const int stale = ::socket(AF_UNIX, SOCK_STREAM, 0);
  ASSERT_EQ(::bind(stale, reinterpret_cast<sockaddr*>(&address_), sizeof(address_)), 0);
  ::close(stale);
  ASSERT_EQ(Listen(), "");
  EXPECT_THAT(WitnessSocket(warn_).Listen(path_, 0600), HasSubstr("another process"));
  EXPECT_EQ(std::filesystem::status(path_).permissions(), std::filesystem::perms{0600});
  witness_.reset();
  EXPECT_FALSE(std::filesystem::exists(path_));
}

TEST_F(WitnessTest, ALinkAnnouncesItsLastEpochToTheNextWitness) {
  ASSERT_EQ(Listen(), "");
  WitnessLink link(path_, warn_);
  link.Announce("east", 1, 10, milliseconds(3000));
  link.Announce("west", 2, 20, milliseconds(3000));
  EXPECT_THAT(Exits(), IsEmpty());
  witness_.reset();
  while (warnings_.empty()) {
    link.Maintain();
    ::usleep(10'000);
  }
  ASSERT_EQ(Listen(), "");
  ::usleep(1'000'000);  // the link's pause between two attempts
  link.Maintain();
  link.Close();
  EXPECT_THAT(Exits(),
              ElementsAre(WitnessedLease{2, 20, milliseconds(3000), FingerprintOfCluster("west")}));
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("cannot reach the witness")));
}

}  // namespace
}  // namespace kvorum::client::cli
