// Checks the Prometheus rules and Grafana dashboard in deploy/ against a real cluster's metrics.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

#include "tests/integration/demo_broker_process.h"
#include "tests/integration/test_util.h"
#include "tests/support/source_path.h"

namespace kvorum::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr int kSkipped = 77;

CommandResult Kvorumctl(const Cluster& cluster, std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(),
                   {Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster.endpoints()});
  return RunCommand(arguments);
}

std::string Scrape(const Cluster& cluster, int index) {
  return RunCommand({"curl", "-sS", "-m", "5",
                     fmt::format("http://{}/metrics", cluster.http_endpoint(index))})
      .output;
}

TEST(MonitoringTest, RulesAndDashboardAskForWhatAClusterServes) {
  const std::string tenant_port = std::to_string(FreePorts(1).front());
  // With this limit, the broker's one subscription is listed among the largest consumers.
  Cluster cluster({.run_flags = {"--stream-max-subscriptions=50", "--etcd-listener=127.0.0.1:0",
                                 fmt::format("--etcd-tenant-ports={0}-{0}", tenant_port)},
                   .is_secure = true});
  cluster.StartAll();
  ASSERT_GE(cluster.WaitForLeader(), 0);
  DemoBrokerProcess broker(cluster, 1);
  broker.Start();
  ASSERT_TRUE(broker.AwaitUnfenced());
  // Some metrics appear only after the first event that they count.
  ASSERT_EQ(Kvorumctl(cluster, {"topic", "create", "t", "--wait", "applied"}).exit_code, 0);
  ASSERT_EQ(Kvorumctl(cluster, {"topic", "create", "shards", "--exclusive"}).exit_code, 0);
  ASSERT_EQ(Kvorumctl(cluster, {"entry", "put", "--namespace", "app", "k", "v"}).exit_code, 0);
  ASSERT_EQ(
      Kvorumctl(cluster, {"tenant", "create", "app", "--principal", "User:app", "--port",
                          tenant_port, "--client-ca", cluster.IdentityOf("stranger") + "/ca.crt"})
          .exit_code,
      0);
  ASSERT_EQ(Kvorumctl(cluster, {"snapshot", "make"}).exit_code, 0);
  ASSERT_TRUE(Eventually([&] {
    const std::string page = Scrape(cluster, cluster.WaitForLeader());
    return Contains(page, "\nkvorum_service_crashes_total{") &&
           Contains(page, "\nkvorum_tenant_watches{") &&
           Contains(page, "\nkvorum_tenant_client_ca_expiry_seconds{");
  }));
  ASSERT_NE(Kvorumctl(cluster,
                      {"--tls-directory", cluster.IdentityOf("stranger"), "topic", "delete", "t"})
                .exit_code,
            0);

  std::vector<std::string> check{SourcePath("tests/tools/check_monitoring.py")};
  for (int i = 0; i < cluster.size(); ++i) {
    check.push_back(fmt::format("{}/page-{}", cluster.path(), i));
    std::ofstream(check.back()) << Scrape(cluster, i);
  }
  const CommandResult result = RunCommand(check);
  if (result.exit_code == kSkipped) {
    GTEST_SKIP() << result.output;
  }
  EXPECT_EQ(result.exit_code, 0) << result.output;
}

TEST(MonitoringTest, WhoWaitsTellsOfItsCertificatesAndOfWhomItRefused) {
  Cluster cluster({.controllers = 1, .is_formatted = false, .is_secure = true});
  cluster.Start(0);
  ASSERT_TRUE(Eventually([&] { return Contains(Scrape(cluster, 0), "{state=\"waiting\"} 1\n"); }))
      << cluster.ReadLog(0);
  // This port rejects plaintext HTTP.
  RunCommand({"curl", "-sS", "-m", "5", fmt::format("http://{}/", cluster.endpoint(0))});
  EXPECT_THAT(Scrape(cluster, 0),
              AllOf(HasSubstr("\nkvorum_plaintext_connections_total{listener=\"client\"} 1\n"),
                    HasSubstr("\nkvorum_tls_handshake_failures_total 0\n"),
                    HasSubstr("\nkvorum_tls_certificate_expiry_seconds{listener=\"client\","
                              "of=\"own\"} ")));
}

}  // namespace
}  // namespace kvorum::testing
