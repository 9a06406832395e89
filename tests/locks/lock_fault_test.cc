// Two `kvorumctl lock` processes run a command that appends its fencing token to a shared file and
// ignores SIGTERM. Under every fault, the first holder must not write after the second, and Commit
// must reject the old token.
#include <algorithm>
#include <array>
#include <csignal>
#include <fstream>
#include <iterator>
#include <memory>
#include <sstream>

#include "tests/locks/lock_fixture.h"
#include "tests/support/delaying_relay.h"

namespace kvorum::testing {
namespace {

enum class Fault { kKilled, kStopped, kCutOff };

void PrintTo(Fault fault, std::ostream* out) {
  *out << std::array{"Killed", "Stopped", "CutOff"}.at(static_cast<size_t>(fault));
}

constexpr int kLockLost = 6;

class LockFaultTest : public LockFixture, public ::testing::WithParamInterface<Fault> {
 protected:
  LockFaultTest() : LockFixture(3) {}

  void SetUp() override {
    for (int i = 0; i < cluster_.size(); ++i) {
      peer_relays_.push_back(
          std::make_unique<DelayingRelay>(PortOf(cluster_.controller_endpoint(i)),
                                          cluster_.HideControllerListener(i), milliseconds(0)));
    }
    cluster_.StartAll();
    leader_ = cluster_.WaitForLeader();
    ASSERT_GE(leader_, 0);
  }

  Process StartWriter(const std::string& name, const std::string& ttl,
                      const std::string& endpoints) {
    const std::string loop =
        "trap '' TERM; n=$KVORUM_LOCK_NUMBER; while [ ! -e $0.done-$n ] && echo $n >>$0; do sleep "
        "0.02; done";
    return StartCtl(name, {"lock", "job", "--ttl", ttl, "--", "sh", "-c", loop, PathOf("work")},
                    endpoints);
  }

  void Contend(const std::string& ttl, const std::string& holders_endpoints) {
    holder_ = StartWriter("holder", ttl, holders_endpoints);
    ASSERT_TRUE(AwaitText("work", "\n")) << ReadFile(PathOf("holder"));
    waiter_ = StartWriter("waiter", "30s", cluster_.endpoints());
    ASSERT_TRUE(AwaitWaiters(1));
    first_ = Written().front();
    ASSERT_EQ(WriteUnder(first_), "OK");
  }

  std::vector<int64_t> Written() const {
    std::istringstream lines(ReadFile(PathOf("work")));
    return {std::istream_iterator<int64_t>(lines), {}};
  }

  void ExpectCleanHandOver() {
    ASSERT_TRUE(Eventually([this] {
      const std::vector<int64_t> lines = Written();
      return std::ssize(lines) - std::count(lines.begin(), lines.end(), first_) >= 10;
    })) << ReadFile(PathOf("waiter"));
    const std::vector<int64_t> lines = Written();
    EXPECT_TRUE(std::is_sorted(lines.begin(), lines.end())) << ReadFile(PathOf("work"));
    EXPECT_EQ(WriteUnder(first_), "LOCK_NOT_HELD");
    EXPECT_EQ(WriteUnder(lines.back()), "OK");
  }

  static void Strike(Process& process, std::unique_ptr<DelayingRelay>& path) {
    if (GetParam() == Fault::kCutOff) {
      path.reset();
    } else {
      process.Signal(GetParam() == Fault::kKilled ? SIGKILL : SIGSTOP);
    }
  }

  std::vector<std::unique_ptr<DelayingRelay>> peer_relays_;  // by which each is fetched from
  int leader_ = -1;
  Process holder_;
  Process waiter_;
  int64_t first_ = 0;
};

TEST_P(LockFaultTest, TheCommandOfAFailedHolderEndsBeforeTheNextBegins) {
  const int port = FreePorts(1).front();
  auto path =
      std::make_unique<DelayingRelay>(port, PortOf(cluster_.endpoint(leader_)), milliseconds(0));
  ASSERT_NO_FATAL_FAILURE(Contend("2s", "127.0.0.1:" + std::to_string(port)));
  Strike(holder_, path);
  ASSERT_NO_FATAL_FAILURE(ExpectCleanHandOver());
  holder_.Signal(SIGCONT);
  EXPECT_EQ(holder_.Wait(), GetParam() == Fault::kKilled ? 128 + SIGKILL : kLockLost);
}

TEST_P(LockFaultTest, AHolderAndItsWaiterOutlastAFailedLeader) {
  ASSERT_NO_FATAL_FAILURE(Contend("8s", cluster_.endpoints()));
  Strike(cluster_.process(leader_), peer_relays_[leader_]);
  ASSERT_FALSE(Eventually([this] { return !holder_.is_running(); }, seconds(8)))
      << ReadFile(PathOf("holder"));
  cluster_.process(leader_).Signal(SIGCONT);
  EXPECT_NE(cluster_.AwaitDescription((leader_ + 1) % 3).header().leader_id(), leader_ + 1);
  EXPECT_EQ(WriteUnder(first_), "OK");
  std::ofstream(PathOf("work.done-" + std::to_string(first_))).flush();
  ExpectCleanHandOver();
}

INSTANTIATE_TEST_SUITE_P(Each, LockFaultTest,
                         ::testing::Values(Fault::kKilled, Fault::kStopped, Fault::kCutOff));

TEST_F(LockFaultTest, AHolderThatKnowsOnlyAFrozenLeaderGivesWay) {
  ASSERT_NO_FATAL_FAILURE(Contend("2s", cluster_.endpoint(leader_)));
  cluster_.process(leader_).Signal(SIGSTOP);
  ASSERT_NO_FATAL_FAILURE(ExpectCleanHandOver());
  EXPECT_EQ(holder_.Wait(), kLockLost);
}

TEST_F(LockFaultTest, ALeaderWithoutAMajorityRenewsNothing) {
  v1::OpenSessionRequest open;
  open.mutable_ttl()->set_seconds(60);
  v1::RenewSessionRequest renewal;
  renewal.set_session_id(client_->OpenSession(open).value().session_id());
  const client::CallOptions there{.timeout = seconds(1), .endpoint = cluster_.endpoint(leader_)};
  ASSERT_TRUE(client_->RenewSession(renewal).ok());
  cluster_.Kill((leader_ + 1) % 3);
  cluster_.Kill((leader_ + 2) % 3);
  EXPECT_FALSE(client_->RenewSession(renewal, there).ok());
}

}  // namespace
}  // namespace kvorum::testing
