// Tests how a secured controller interprets a certificate: the diagnosis that kvorumctl prints, and
// the broker that the certificate identifies.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/integration/test_util.h"
#include "tests/support/process.h"
#include "tests/support/source_path.h"
#include "tests/support/test_authority.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;

constexpr int kNotAllowed = 8;

class TlsCheckTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.StartAll();
    ASSERT_GE(cluster_.WaitForLeader(), 0) << cluster_.ReadLog(0);
  }
  CommandResult RunAs(tls::CertificateOrder order, std::vector<std::string> command) {
    const std::string folder = cluster_.authority().Give("somebody", std::move(order));
    command.insert(command.begin(), {Cluster::BinaryPath("kvorumctl"), "--endpoints",
                                     cluster_.endpoint(0), "--tls-directory", folder});
    return RunCommand(command);
  }
  void ExpectRefused(tls::CertificateOrder order, const std::string& why) {
    const CommandResult result = RunAs(std::move(order), {"tls", "check"});
    EXPECT_EQ(result.exit_code, kNotAllowed) << result.output;
    EXPECT_THAT(result.output, HasSubstr(why));
  }

  Cluster cluster_{{.controllers = 1, .is_secure = true}};
};

TEST_F(TlsCheckTest, NamesThatAreNobodys) {
  ExpectRefused({.common_names = {"ann", "admin"}}, "one common-name, and has 2");
  ExpectRefused({.common_names = {"*"}}, "is a reserved name");
  ExpectRefused({.common_names = {"ANONYMOUS"}}, "is a reserved name");
  ExpectRefused({.common_names = {"a\nadmin"}}, "has control characters");
  ExpectRefused({.common_names = {std::string(300, 'x')}}, "longer than 249 bytes");
}

TEST_F(TlsCheckTest, CertificatesThatAreNotTaken) {
  const tls::Time now = std::chrono::system_clock::now();
  ExpectRefused({.not_before = now - std::chrono::hours(2), .not_after = now - seconds(1)},
                "it has expired");
  ExpectRefused({.for_clients = false}, "its usages do not include \"client auth\"");
}

TEST_F(TlsCheckTest, WhatLooksLikeABrokerMayDoNothing) {
  for (const char* name : {"broker-07", "broker--1", "broker-99999999999"}) {
    const CommandResult who = RunAs({.common_names = {name}}, {"whoami"});
    EXPECT_EQ(who.exit_code, 0) << who.output;
    EXPECT_THAT(who.output, HasSubstr(fmt::format("User:{}", name)));
    const CommandResult result = RunAs({.common_names = {name}}, {"broker", "list"});
    EXPECT_EQ(result.exit_code, kNotAllowed) << result.output;
    EXPECT_THAT(result.output, HasSubstr("CLUSTER_AUTHORIZATION_FAILED"));
  }
  EXPECT_EQ(RunAs({.common_names = {"admin"}}, {"broker", "list"}).exit_code, 0);
}

TEST_F(TlsCheckTest, ABrokerInPythonIsWhomItsCertificateNames) {
  const std::string own = cluster_.authority().Give("broker-9");
  const std::string log = cluster_.path() + "/broker.py.log";
  const auto start_as = [&](const std::string& id) {
    return Process({"python3", SourcePath("client/examples/broker.py"), "--id", id, "--endpoints",
                    cluster_.endpoints(), "--tls-directory", own, "--until", "end"},
                   log);
  };
  const auto client = cluster_.MakeClient();
  const auto serves = [&] {
    const auto answer = client->ListBrokers({});
    return answer.ok() && answer->brokers_size() == 1 && !answer->brokers(0).fenced();
  };
  Process broker = start_as("9");
  ASSERT_TRUE(Eventually([&] { return serves() || !broker.is_running(); })) << ReadFile(log);
  constexpr int kLacksPackages = 77;
  if (!broker.is_running() && broker.Wait() == kLacksPackages) {
    GTEST_SKIP() << ReadFile(log);
  }
  ASSERT_TRUE(client->PutEntry(MakePut("end", "v")).ok());
  EXPECT_EQ(broker.Wait(), 0) << ReadFile(log);
  EXPECT_NE(start_as("8").Wait(), 0);
  EXPECT_THAT(ReadFile(log), HasSubstr("PERMISSION_DENIED"));
}

}  // namespace
}  // namespace kvorum::testing
