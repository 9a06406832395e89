#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "server/rpc/cluster/cluster_service.h"
#include "server/rpc/peer/peer_target.h"
#include "server/rpc/transport/transport_options.h"
#include "tests/support/process.h"
#include "tests/support/test_authority.h"

namespace kvorum::rpc {

// A host that counts the requests it receives.
class CountingHost final : public ClusterHost {
 public:
  v1::DescribeNodeResponse Describe() const override {
    ++questions;
    return {};
  }
  absl::Status CheckInitialize(const v1::InitializeRequest&) const override { return {}; }
  absl::StatusOr<v1::InitializeResponse> Initialize(const v1::InitializeRequest&) override {
    ++questions;
    return v1::InitializeResponse();
  }
  absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest&) override {
    return v1::JoinResponse();
  }
  absl::StatusOr<v1::BirthResponse> Birth(const v1::BirthRequest&) override {
    ++questions;
    return v1::BirthResponse();
  }

  mutable std::atomic<int> questions = 0;
};

class PeerSecurityTest : public ::testing::Test {
 protected:
  SecuritySettings SettingsOf(const std::string& folder, TlsMode mode = TlsMode::kRequire) const {
    SecuritySettings settings;
    settings.tls_directory = folder;
    settings.tls_mode = mode;
    return settings;
  }
  static std::shared_ptr<Security> Open(SecuritySettings settings) {
    auto security = Security::Open({.settings = std::move(settings),
                                    .client_max_age = std::chrono::seconds(60),
                                    .client_host = "localhost",
                                    .controller_host = "127.0.0.1"});
    EXPECT_TRUE(security.ok()) << security.status();
    return security.ok() ? *security : Security::None();
  }

  void Listen(SecuritySettings settings, ListenerKind kind = ListenerKind::kControllers) {
    server_.reset();
    const auto security = Open(std::move(settings));
    service_ = std::make_unique<ClusterServiceImpl>(
        host_, kind, security, [security](const Caller* caller, std::string_view) {
          return security->settings().authorization == AuthorizationMode::kOff ||
                         caller->is_super_user
                     ? absl::OkStatus()
                     : absl::PermissionDeniedError("no super-user");
        });
    ListeningServer::Options options = ControllerListener({.controller = "127.0.0.1:0"}, security);
    options.kind = kind;
    grpc::ServerBuilder builder;
    ApplyListenerOptions(builder, options);
    builder.RegisterService(service_.get());
    auto server = ListeningServer::Start(builder, options);
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
  }

  std::unique_ptr<v1::ClusterService::Stub> Connect(const std::shared_ptr<Security>& security,
                                                    const std::string& host = "127.0.0.1") const {
    const auto port = static_cast<uint16_t>(server_->port());
    return v1::ClusterService::NewStub(
        OpenPeerChannel({host, port}, *ParseNumeric("127.0.0.1", port), *security));
  }
  grpc::Status Ask(const SecuritySettings& settings, const std::string& host = "127.0.0.1") const {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(10));
    v1::DescribeNodeResponse response;
    return Connect(Open(settings), host)->DescribeNode(&context, {}, &response);
  }
  grpc::Status AskAs(const std::string& name) const {
    return Ask(SettingsOf(authority_.Give(name)));
  }

  const testing::TemporaryDirectory directory_{"peer-security"};
  const testing::TestAuthority authority_{directory_.path()};
  CountingHost host_;
  std::unique_ptr<ClusterServiceImpl> service_;
  std::unique_ptr<ListeningServer> server_;
};

}  // namespace kvorum::rpc
