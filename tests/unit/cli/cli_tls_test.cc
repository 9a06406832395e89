// Tests the messages of kvorumctl about certificates, caller identity and denied permissions.

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <csignal>
#include <filesystem>
#include <sstream>

#include "client/cli/cli.h"
#include "client/common/tls/identity.h"
#include "tests/support/process.h"
#include "tests/support/test_authority.h"
#include "tests/unit/client/fake_controller.h"

namespace kvorum::client::cli {
namespace {

using client::testing::FakeController;
using kvorum::testing::ServerCredentialsOf;
using kvorum::testing::TemporaryDirectory;
using kvorum::testing::TestAuthority;
using std::chrono::hours;
using ::testing::HasSubstr;

constexpr char kLoopback[] = "127.0.0.1";

struct Heard {
  ExitCode exit_code;
  std::string out;
  std::string err;
};

Heard Type(const std::vector<std::string>& args) {
  std::ostringstream out;
  std::ostringstream err;
  const ExitCode exit_code = RunCli(args, out, err);
  return {exit_code, out.str(), err.str()};
}

class CliTlsTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { std::signal(SIGPIPE, SIG_IGN); }

  // Runs `kvorumctl tls check` as `client` against a controller with the certificate in `server`.
  Heard Check(const std::string& server, const std::string& client) {
    FakeController controller(kLoopback, ServerCredentialsOf(server));
    controller.on_describe_quorum = [](const auto&, v1::DescribeQuorumResponse& response) {
      response.mutable_security()->set_principal("User:client");
      return grpc::Status::OK;
    };
    return Type({"--endpoints", controller.endpoint(), "--tls-directory", client, "tls", "check"});
  }
  void ExpectServerRefused(const tls::CertificateOrder& order, const std::string& why) {
    const Heard heard = Check(authority_.Give("bad-server", order), client_);
    EXPECT_EQ(heard.exit_code, ExitCode::kNotAllowed);
    EXPECT_THAT(heard.out, HasSubstr(why));
  }
  void ExpectClientRefused(const tls::CertificateOrder& order, const std::string& why) {
    const Heard heard = Check(server_, authority_.Give("bad-client", order));
    EXPECT_EQ(heard.exit_code, ExitCode::kNotAllowed) << heard.out;
    EXPECT_THAT(heard.out, HasSubstr("it refuses your certificate: " + why));
  }
  // Returns a server folder with a certificate signed by `issuer`, followed by `chain`.
  std::string ServerOf(const tls::IssuedCertificate* issuer, const std::string& chain = "") {
    const std::string folder = authority_.Give("server-of-another");
    const auto issued = tls::Issue({.common_names = {"x"}, .addresses = {kLoopback}}, issuer);
    tls::SaveIdentity(folder, {issued.value->certificate_pem + chain, issued.value->key_pem},
                      authority_.authority().certificate_pem);
    return folder;
  }

  const TemporaryDirectory directory_{"kvorum-cli-tls"};
  const TestAuthority authority_{directory_.path()};
  const std::string client_ = authority_.Give("client");
  const std::string server_ = authority_.Give("server");
  const tls::Time now_ = std::chrono::system_clock::now();
};

TEST_F(CliTlsTest, CheckSaysWhoIsWhoWhenAllIsWell) {
  const Heard heard = Check(server_, client_);
  EXPECT_EQ(heard.exit_code, ExitCode::kOk) << heard.out << heard.err;
  EXPECT_THAT(heard.out, HasSubstr("you are CN=client, by CN=a test's CA, until "));
  EXPECT_THAT(heard.out, HasSubstr("TLSv1.3  CN=server"));
  EXPECT_THAT(heard.out, HasSubstr("User:client  ok"));
}

TEST_F(CliTlsTest, CheckSaysWhyTheServerIsRefused) {
  ExpectServerRefused({.not_before = now_ - hours(2), .not_after = now_ - hours(1)},
                      "its certificate is refused here: it has expired");
  ExpectServerRefused({.not_before = now_ + hours(1)}, "it is not valid yet");
  ExpectServerRefused({.for_servers = false}, "its usages do not include \"server auth\"");
  ExpectServerRefused({.dns_names = {"a.example.com"}},
                      "its certificate is for a.example.com, not for 127.0.0.1");
}

TEST_F(CliTlsTest, CheckSaysWhatIsWrongWithTheServersIssuer) {
  const TestAuthority namesake(directory_.path() + "/namesake");
  const auto between =
      tls::Issue({.common_names = {"between"}, .is_authority = true}, &authority_.authority());
  const auto leaf = tls::Issue({.common_names = {"leaf"}}, &authority_.authority());
  EXPECT_THAT(Check(ServerOf(nullptr), client_).out, HasSubstr("it is self-signed"));
  EXPECT_THAT(Check(ServerOf(&namesake.authority()), client_).out,
              HasSubstr("the name of a trusted one, but another key"));
  EXPECT_THAT(Check(ServerOf(&*between.value), client_).out, HasSubstr("missing in its file"));
  EXPECT_THAT(Check(ServerOf(&*leaf.value, leaf.value->certificate_pem), client_).out,
              HasSubstr("its issuer is not a CA"));
  EXPECT_THAT(Check(ServerOf(&*between.value, between.value->certificate_pem), client_).out,
              HasSubstr("ok"));
}

TEST_F(CliTlsTest, CheckSaysWhyTheServerRefuses) {
  ExpectClientRefused({.not_before = now_ - hours(2), .not_after = now_ - hours(1)},
                      "it has expired");
  ExpectClientRefused({.for_clients = false}, "its usages do not include \"client auth\"");
  const auto stranger = tls::Issue({.common_names = {"another CA"}, .is_authority = true}, nullptr);
  const auto own = tls::Issue({.common_names = {"me"}}, &*stranger.value);
  const std::string folder = directory_.path() + "/me";
  ASSERT_EQ(
      tls::SaveIdentity(folder, *own.value,
                        stranger.value->certificate_pem + authority_.authority().certificate_pem),
      "");
  // Newer versions of gRPC do not tell clients which CAs they trust.
  EXPECT_THAT(Check(server_, folder).out,
              HasSubstr(grpc::Version().starts_with("1.51.") ? "it trusts CN=a test's CA"
                                                             : "untrusted CA"));
}

TEST_F(CliTlsTest, CheckSaysWhatACallIsRefusedFor) {
  FakeController controller(kLoopback, ServerCredentialsOf(server_));
  controller.on_describe_quorum = [](const auto&, auto&) {
    return client::testing::MakeStatus(
        {grpc::StatusCode::UNAUTHENTICATED, "UNACCEPTABLE_CERTIFICATE"});
  };
  const Heard heard = Type({"--tls-directory", client_, "tls", "check", controller.endpoint()});
  EXPECT_EQ(heard.exit_code, ExitCode::kNotAllowed);
  EXPECT_THAT(heard.out, HasSubstr("UNACCEPTABLE_CERTIFICATE"));
}

TEST_F(CliTlsTest, WhoForgetsTlsIsTold) {
  FakeController secure(kLoopback, ServerCredentialsOf(server_));
  const Heard check = Type({"tls", "check", secure.endpoint()});
  EXPECT_EQ(check.exit_code, ExitCode::kNotAllowed);
  EXPECT_THAT(check.out, HasSubstr("it requires TLS with a client certificate"));
  EXPECT_THAT(Type({"--endpoints", secure.endpoint(), "--timeout", "1s", "status"}).out,
              HasSubstr("requires TLS"));
  EXPECT_THAT(Type({"--endpoints", secure.endpoint(), "--timeout", "1s", "topic", "list"}).err,
              HasSubstr("hint: " + secure.endpoint() + ": it requires TLS with a client"));
  FakeController open;
  EXPECT_THAT(Type({"--tls-directory", client_, "tls", "check", open.endpoint()}).out,
              HasSubstr("it does not use TLS"));
  EXPECT_THAT(Type({"--tls-directory", client_, "--endpoints", open.endpoint(), "--timeout", "1s",
                    "status"})
                  .out,
              HasSubstr("does not use TLS"));
}

TEST_F(CliTlsTest, FilesOfNoUseAreAnErrorOfTheCommandLine) {
  std::filesystem::remove(client_ + "/tls.key");
  const Heard heard = Type({"--tls-directory", client_, "topic", "list"});
  EXPECT_EQ(heard.exit_code, ExitCode::kUsage);
  EXPECT_EQ(heard.err, "error: TLS: " + client_ + "/tls.key: No such file or directory\n");
  EXPECT_EQ(Type({"--tls-directory", client_, "version"}).exit_code, ExitCode::kOk);
}

TEST_F(CliTlsTest, DevelopmentCertificatesWorkWithEachOther) {
  const std::string folder = directory_.path() + "/dev";
  const Heard made = Type({"tls", "dev-certificates", folder, "--brokers", "1", "--controllers",
                           "1", "--users", "reader"});
  ASSERT_EQ(made.exit_code, ExitCode::kOk) << made.err;
  EXPECT_THAT(made.out, HasSubstr("created 4 identities in " + folder));
  EXPECT_THAT(made.out, HasSubstr("tls-directory = \"" + folder + "/controller-N\""));
  EXPECT_THAT(made.out, HasSubstr("export KVORUM_TLS_DIRECTORY='" + folder + "/admin'"));
  for (const char* client : {"/admin", "/broker-1", "/reader"}) {
    EXPECT_EQ(Check(folder + "/controller-1", folder + client).exit_code, ExitCode::kOk) << client;
  }
  struct stat info{};
  ASSERT_EQ(::stat((folder + "/ca.key").c_str(), &info), 0);
  EXPECT_EQ(info.st_mode & 0777, 0600);
  const Heard again = Type({"tls", "dev-certificates", folder});
  EXPECT_EQ(again.exit_code, ExitCode::kConflict);
  EXPECT_THAT(again.err, HasSubstr("is not empty"));
}

TEST_F(CliTlsTest, DevelopmentCertificatesAreNotMadeForWhatIsNoHost) {
  const std::string folder = directory_.path() + "/dev";
  const Heard heard = Type({"tls", "dev-certificates", folder, "--hosts", "a b"});
  EXPECT_EQ(heard.exit_code, ExitCode::kUsage);
  EXPECT_EQ(Type({"tls", "dev-certificates", folder, "--users", "../x"}).exit_code,
            ExitCode::kUsage);
  EXPECT_FALSE(std::filesystem::exists(folder));
}

TEST(CliSecurityTest, StatusSaysHowOpenEachControllerIs) {
  FakeController controllers[2];
  for (int i = 0; i < 2; ++i) {
    controllers[i].on_describe_quorum = [i](const auto&, v1::DescribeQuorumResponse& response) {
      response.mutable_header()->set_node_id(i + 1);
      response.set_active_controller(i == 0);
      if (i == 0) {
        response.mutable_security()->set_tls_mode("require");
        response.mutable_security()->set_authorization("log");
        response.mutable_security()->set_problem("tls.crt ends soon");
      }
      return grpc::Status::OK;
    };
  }
  const std::string endpoints = controllers[0].endpoint() + "," + controllers[1].endpoint();
  const std::string out = Type({"--endpoints", endpoints, "status"}).out;
  EXPECT_THAT(out, HasSubstr("tls, log only  -\n"));
  EXPECT_THAT(out, HasSubstr("insecure       -\n"));
  EXPECT_THAT(out, HasSubstr("WARNING: node 1: tls.crt ends soon\n"));
  EXPECT_THAT(out, HasSubstr("WARNING: 1 of 2 controllers is insecure: "));
}

TEST(CliSecurityTest, WhoAmITellsWhatTheControllersSay) {
  FakeController controller;
  controller.on_describe_quorum = [](const auto&, v1::DescribeQuorumResponse& response) {
    response.mutable_header()->set_node_id(3);
    response.mutable_security()->set_principal("User:ann");
    response.mutable_security()->set_authorization("on");
    response.mutable_security()->set_is_super_user(true);
    return grpc::Status::OK;
  };
  EXPECT_EQ(Type({"--endpoints", controller.endpoint(), "whoami"}).out,
            "PRINCIPAL  SUPER-USER  AUTHORIZATION  NODE\n"
            "User:ann   yes         on                3\n");
}

TEST(CliSecurityTest, WhatIsNotAllowedHasAnExitCodeAndAHintOfItsOwn) {
  FakeController controller;
  controller.on_list_topics = [](const auto&, auto&) {
    return client::testing::MakeStatus(
        {grpc::StatusCode::PERMISSION_DENIED, "TOPIC_AUTHORIZATION_FAILED"});
  };
  const Heard heard = Type({"--endpoints", controller.endpoint(), "topic", "list"});
  EXPECT_EQ(heard.exit_code, ExitCode::kNotAllowed);
  EXPECT_THAT(heard.err, HasSubstr("error: TOPIC_AUTHORIZATION_FAILED: "));
  EXPECT_THAT(heard.err, HasSubstr("hint: the request was not executed; 'kvorumctl whoami'"));
}

}  // namespace
}  // namespace kvorum::client::cli
