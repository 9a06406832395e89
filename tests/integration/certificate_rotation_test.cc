// Replaces certificates and their CA under load, without disrupting clients.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "client/common/tls/issue.h"
#include "tests/integration/live_broker.h"
#include "tests/integration/test_util.h"
#include "tests/support/test_authority.h"

namespace kvorum::testing {
namespace {

using ::testing::IsEmpty;

// Returns options that replace connections often, so that new certificates are used at once.
ClusterOptions RestlessOptions() {
  ClusterOptions options = QuietOptions();
  options.is_secure = true;
  options.run_flags.insert(options.run_flags.end(), {"--tls-connection-max-age-ms", "2000",
                                                     "--stream-bookmark-interval-ms", "100"});
  return options;
}

int CountOf(std::string_view text, std::string_view part) {
  int count = 0;
  for (size_t at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1)) {
    ++count;
  }
  return count;
}

class CertificateRotationTest : public ::testing::Test {
 protected:
  // Runs `replace` on every identity directory, and waits until each controller uses the new files.
  template <typename Replace>
  void ReplaceAll(const Replace& replace) {
    ++replaced_;
    for (int i = 0; i < cluster_.size(); ++i) {
      replace("controller-" + std::to_string(i + 1));
    }
    replace("broker-1");
    replace("admin");
    for (int i = 0; i < cluster_.size(); ++i) {
      EXPECT_TRUE(Eventually([&] {
        return CountOf(cluster_.ReadLog(i), "tls.crt: in use") > replaced_;
      })) << cluster_.ReadLog(i);
    }
  }
  void TrustOnly(const std::string& authorities_pem) {
    ReplaceAll([&](const std::string& name) {
      const std::string path = cluster_.path() + "/certificates/" + name + "/ca.crt";
      EXPECT_EQ(tls::SaveText(path, authorities_pem, /*is_secret=*/false), "");
    });
  }

  Cluster cluster_{RestlessOptions()};
  int replaced_ = 0;
};

TEST_F(CertificateRotationTest, NobodyNoticesNewCertificatesNorANewCa) {
  cluster_.StartAll();
  const int leader = cluster_.WaitForLeader();
  ASSERT_GE(leader, 0);
  const int32_t leader_epoch = cluster_.AwaitDescription(leader).header().leader_epoch();
  LiveBroker broker(cluster_, 1, (leader + 1) % cluster_.size());
  ASSERT_TRUE(broker.Start());
  const int64_t broker_epoch = broker.session().epoch;
  const int64_t resets = broker.watcher().counters.resets;  // counted during startup
  WriteLoad writes(cluster_, 2, "w/");

  ReplaceAll([&](const std::string& name) { cluster_.authority().Give(name); });
  EXPECT_TRUE(writes.AwaitMore(20));

  TestAuthority next(cluster_.path() + "/certificates");
  const std::string both =
      cluster_.authority().authority().certificate_pem + next.authority().certificate_pem;
  TrustOnly(both);
  next.Trust(both);
  ReplaceAll([&](const std::string& name) { next.Give(name); });
  TrustOnly(next.authority().certificate_pem);
  EXPECT_TRUE(writes.AwaitMore(20));
  writes.Stop();

  EXPECT_THAT(writes.unknown(), IsEmpty());
  EXPECT_EQ(cluster_.AwaitDescription(leader).header().leader_epoch(), leader_epoch);
  EXPECT_EQ(broker.session().epoch, broker_epoch);
  EXPECT_FALSE(broker.session().fenced);
  const client::StreamCounters stream = broker.watcher().counters;
  EXPECT_EQ(stream.gaps, 0);
  EXPECT_EQ(stream.duplicates, 0);
  EXPECT_EQ(stream.malformed, 0);
  EXPECT_EQ(stream.resets, resets);
  EXPECT_GT(broker.watcher().stream_count, 1);
  ExpectHolds(ListAll(*cluster_.MakeClient()), writes, "w/");

  // Restart a follower, because connections between controllers are not replaced otherwise.
  const int follower = (leader + 2) % cluster_.size();
  cluster_.Kill(follower);
  cluster_.Start(follower);
  EXPECT_TRUE(AwaitConvergence(cluster_).has_value());
}

}  // namespace
}  // namespace kvorum::testing
