// Expired and revoked certificates, on new, resumed and open connections.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <grpc/grpc_security.h>
#include <grpcpp/create_channel.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "kvorum/v1/quorum.grpc.pb.h"
#include "kvorum/v1/stream.grpc.pb.h"
#include "tests/integration/raw_call.h"
#include "tests/integration/test_util.h"
#include "tests/support/preloading.h"
#include "tests/support/unusual_certificates.h"

namespace kvorum::testing {
namespace {

using std::chrono::system_clock;
using ::testing::HasSubstr;

// Makes a call. Returns a property of its TLS session, or an empty string if the call failed.
std::string Ask(const std::shared_ptr<grpc::Channel>& channel,
                const char* property = GRPC_SSL_SESSION_REUSED_PROPERTY) {
  grpc::ClientContext context;
  context.set_deadline(system_clock::now() + kPatience);
  v1::DescribeQuorumResponse response;
  if (!v1::QuorumService::NewStub(channel)->DescribeQuorum(&context, {}, &response).ok()) {
    return "";
  }
  const auto auth = context.auth_context();
  const grpc::string_ref value = auth->FindPropertyValues(property).at(0);
  return {value.begin(), value.end()};
}

// A subscription that is open on `channel`.
class OpenStream {
 public:
  explicit OpenStream(const std::shared_ptr<grpc::Channel>& channel) {
    context_.set_deadline(system_clock::now() + 2 * kPatience);
    reader_ = v1::MetadataStreamService::NewStub(channel)->Subscribe(&context_, {});
    EXPECT_TRUE(reader_->Read(&update_));
  }
  grpc::StatusCode AwaitEnd() {
    while (reader_->Read(&update_)) {
    }
    return reader_->Finish().error_code();
  }

 private:
  grpc::ClientContext context_;
  v1::SubscribeResponse update_;
  std::unique_ptr<grpc::ClientReader<v1::SubscribeResponse>> reader_;
};

class CertificateValidityTest : public ::testing::Test {
 protected:
  // Starts the controller with a wall clock that `clock_step_` advances.
  void SetUp() override {
    ::setenv("KVORUM_CLOCK_STEP", clock_step_.c_str(), 1);
    WithPreload("kvorum_wall_clock.so", [&] { cluster_.StartAll(); });
    ASSERT_GE(cluster_.WaitForLeader(), 0) << cluster_.ReadLog(0);
  }

  // Opens a new connection, which resumes the session of an earlier one if it can.
  std::shared_ptr<grpc::Channel> Connect(const std::string& folder) const {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    arguments.SetSslTargetNameOverride("localhost");  // sessions are cached by host name
    const grpc_arg cache = grpc_ssl_session_cache_create_channel_arg(sessions_.get());
    arguments.SetPointerWithVtable(cache.key, cache.value.pointer.p, cache.value.pointer.vtable);
    return grpc::CreateCustomChannel(cluster_.endpoint(0), ChannelCredentialsOf(folder), arguments);
  }
  std::string Metrics() const {
    return RunCommand({"curl", "-sS", fmt::format("http://{}/metrics", cluster_.http_endpoint(0))})
        .output;
  }
  CommandResult Check(const std::string& folder, const std::string& host = "localhost") const {
    return RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster_.endpoint(0),
                       "--tls-directory", folder, "--tls-server-name", host, "tls", "check"});
  }

  // Checks that the certificate in `folder` works on no connection after its 30 minutes are over.
  void ExpectEndsEverywhere(const std::string& folder, const std::string& why) {
    const auto first = Connect(folder);
    ASSERT_EQ(Ask(first), "false");
    const auto resumed = Connect(folder);
    ASSERT_EQ(Ask(resumed), "true");
    OpenStream stream(resumed);
    std::ofstream(clock_step_) << "3600\n";  // less than the two hours of a session ticket
    EXPECT_TRUE(Eventually([&] { return Ask(first).empty(); }));
    EXPECT_EQ(Ask(Connect(folder)), "");
    cluster_.process(0).Signal(SIGHUP);  // instead of waiting for the periodic check
    EXPECT_EQ(stream.AwaitEnd(), grpc::StatusCode::UNAVAILABLE);
    EXPECT_THAT(cluster_.ReadLog(0), HasSubstr("CN=broker-1 is refused: " + why));
    EXPECT_TRUE(cluster_.Describe(0).has_value());
  }

  Cluster cluster_{{.controllers = 1, .is_secure = true}};
  const tls::IssuedCertificate& root_ = cluster_.authority().authority();
  const std::string controller_ = cluster_.path() + "/certificates/controller-1";
  const std::string clock_step_ = cluster_.path() + "/clock-step";
  const tls::Time soon_ = system_clock::now() + std::chrono::minutes(30);
  const std::shared_ptr<grpc_ssl_session_cache> sessions_{grpc_ssl_session_cache_create_lru(8),
                                                          &grpc_ssl_session_cache_destroy};
};

TEST_F(CertificateValidityTest, AnExpiredCertificateEndsEverywhere) {
  ExpectEndsEverywhere(cluster_.authority().Give("broker-1", {.not_after = soon_}),
                       "it has expired");
}

TEST_F(CertificateValidityTest, AnExpiredIntermediateEndsEverywhere) {
  const std::string folder = cluster_.authority().Give("broker-1");
  GiveBelow(folder, "broker-1", IssueIntermediate(root_, soon_));
  ExpectEndsEverywhere(folder, "the certificate of its issuer has expired");
}

TEST_F(CertificateValidityTest, ARevokedCertificateEndsEverywhere) {
  const std::string folder = cluster_.authority().Give("broker-1");
  OpenStream stream(Connect(folder));
  const std::string list = RevocationListOf(root_, {CertificateIn(folder)});
  AppendToAuthorities(controller_, list);
  cluster_.process(0).Signal(SIGHUP);
  EXPECT_EQ(stream.AwaitEnd(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(Ask(Connect(folder)), "");
  EXPECT_THAT(cluster_.ReadLog(0), HasSubstr("CN=broker-1 is refused: it has been revoked"));
  EXPECT_THAT(Metrics(), HasSubstr("expiry_seconds{listener=\"client\",of=\"crl\"}"));
  EXPECT_THAT(Metrics(), ::testing::Not(HasSubstr("\nkvorum_tls_handshake_failures_total 0\n")));
  EXPECT_THAT(Check(folder).output, HasSubstr("it may be revoked"));
  AppendToAuthorities(folder, list);
  EXPECT_THAT(Check(folder).output, HasSubstr("it has been revoked"));
  EXPECT_EQ(Check(cluster_.authority().Give("broker-1")).exit_code, 0);
}

TEST_F(CertificateValidityTest, TheMetricsAndTlsCheckDescribeARenewedChain) {
  const tls::IssuedCertificate middle = IssueIntermediate(root_, soon_);
  GiveBelow(controller_, "controller-1", middle);
  cluster_.process(0).Signal(SIGHUP);
  EXPECT_TRUE(Eventually([&] { return Contains(Metrics(), "of=\"intermediate\"}"); }));

  Reissue(cluster_.authority().Give("controller-1"), root_, "P-521");
  cluster_.process(0).Signal(SIGHUP);
  CommandResult checked;
  EXPECT_TRUE(Eventually([&] {
    checked = Check(CallerDirectory(), "localhost.");
    return Contains(checked.output, "its key type is P-521");
  })) << checked.output;
  EXPECT_EQ(checked.exit_code, 0) << checked.output;
}

// Connections between controllers are never replaced for their age, so they outlive certificates.
TEST(ControllerCertificatesTest, ConnectionsMoveToRenewedCertificatesWithoutAnElection) {
  ClusterOptions options = QuietOptions();
  options.is_secure = true;
  Cluster cluster(options);
  cluster.StartAll();
  const int leader = cluster.WaitForLeader();
  ASSERT_GE(leader, 0);
  WriteLoad writes(cluster, 1, "w/");
  ASSERT_TRUE(writes.AwaitMore(5));
  const int32_t epoch = cluster.AwaitDescription(leader).header().leader_epoch();
  const auto name = [](int index) { return fmt::format("controller-{}", index + 1); };
  const auto folder = [&](int index) { return cluster.path() + "/certificates/" + name(index); };
  std::vector<std::string> old;
  for (int i = 0; i < cluster.size(); ++i) {
    old.push_back(CertificateIn(folder(i)));
    cluster.authority().Give(name(i));
    cluster.process(i).Signal(SIGHUP);
  }
  for (int i = 0; i < cluster.size(); ++i) {
    ASSERT_TRUE(Eventually([&] {
      return Ask(MakeRawChannel(cluster.endpoint(i)), GRPC_X509_PEM_CERT_PROPERTY_NAME) ==
             CertificateIn(folder(i));
    }));
  }
  // One follower refuses the leader's old certificate, and the leader refuses the other follower's.
  const int follower = (leader + 1) % cluster.size();
  for (const int index : {follower, leader}) {
    AppendToAuthorities(folder(index), RevocationListOf(cluster.authority().authority(), old));
    cluster.process(index).Signal(SIGHUP);
    ASSERT_TRUE(Eventually([&] { return Contains(cluster.ReadLog(index), "has been revoked"); }))
        << cluster.ReadLog(index);
  }
  EXPECT_TRUE(writes.AwaitMore(20));
  writes.Stop();
  EXPECT_EQ(AwaitConvergence(cluster).value().leader_epoch, epoch);
}

}  // namespace
}  // namespace kvorum::testing
