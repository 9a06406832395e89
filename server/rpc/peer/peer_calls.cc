#include "server/rpc/peer/peer_calls.h"

#include <string>
#include <vector>

#include "absl/strings/cord.h"
#include "client/login_channel.h"
#include "server/base/errors.h"
#include "server/net/greeting.h"
#include "server/rpc/transport/transport_options.h"

namespace kvorum::rpc {
namespace {

constexpr char kNotSentUrl[] = "kvorum/not-sent";

http::GrpcClient::Options ClientOptionsOf(const std::shared_ptr<Security>& security, bool is_peer,
                                          HostLookup::Resolver resolver) {
  const SecuritySettings& settings = security->settings();
  std::vector<std::string> protocols = {"h2"};
  if (is_peer) {
    protocols.emplace_back(kPeerProtocol);
  }
  return {
      .tls = {.listener = "the connection to other controllers",
              .folder = settings.connects_with_tls() ? security->folder(ListenerKind::kControllers)
                                                     : nullptr,
              .protocols = std::move(protocols),
              .plaintext_error = "the peer responded in plaintext, but this controller uses TLS"},
      .check_server =
          [security](const std::string& host, const std::vector<tls::Certificate>& chain) {
            return security->ServerCheck()({.host = host,
                                            .leaf_pem = tls::ChainAsPem({chain.front()}),
                                            .issuers_pem = tls::ChainAsPem(chain)});
          },
      .authorization =
          settings.own.login.has_value() ? client::LoginHeaderOf(*settings.own.login) : "",
      .is_peer = is_peer,
      .max_message_bytes = kMaxPeerMessageBytes,
      .resolver = std::move(resolver)};
}

}  // namespace

bool WasNotSent(const absl::Status& failure) { return failure.GetPayload(kNotSentUrl).has_value(); }

PeerCalls::PeerCalls(http::SharedLoop& loop, std::shared_ptr<Security> security, Services services,
                     HostLookup::Resolver resolver)
    : security_(std::move(security)),
      client_(loop, ClientOptionsOf(security_, services == Services::kRaft, std::move(resolver))) {}

absl::Status PeerCalls::Read(const raft::Voter& from, const http::GrpcClient::Result& result,
                             google::protobuf::Message& response) {
  absl::Status status = result.response.status();
  if (!result.was_started) {
    status.SetPayload(kNotSentUrl, absl::Cord());
  }
  if (status.ok() && result.certificate != nullptr) {
    status = security_->CheckAnswerer(*result.certificate, from.key.node_id);
    if (absl::IsUnauthenticated(status)) {
      // The peer may have renewed its certificate since this connection was opened.
      client_.Disconnect(from.address.host, from.address.port, MessageOf(status));
    }
  }
  if (status.ok() && !response.ParseFromString(*result.response)) {
    status = absl::InternalError("the response is malformed");
  }
  if (!status.ok()) {
    client_.Resolve(from.address.host, from.address.port);  // the host may have moved
  }
  return status;
}

}  // namespace kvorum::rpc
