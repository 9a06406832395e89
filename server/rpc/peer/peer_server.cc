#include "server/rpc/peer/peer_server.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "client/login_channel.h"
#include "server/net/http/grpc_framing.h"
#include "server/rpc/transport/transport_options.h"

namespace kvorum::rpc {

// The requests of one connection. Its link owns it, and so do the requests that wait for the loop.
class PeerServer::Connection final : public http::Handler,
                                     public std::enable_shared_from_this<Connection> {
 public:
  Connection(PeerServer& server, int fd, bool is_tls)
      : server_(server), source_(PeerUriOf(fd)), is_tls_(is_tls) {}

  std::unique_ptr<http::Session> NewSession(http::Link& link, std::string certificate) {
    certificate_ = std::move(certificate);
    context_.on_output = [&link] { link.NoteOutput(); };
    return http::NewHttp2Session(context_);
  }

  const std::string& address() const { return address_; }

 private:
  class Call final : public http::Exchange {
   public:
    Call(Connection& connection, const RaftService::Method& method, std::string_view login,
         http::Response& response)
        : connection_(connection),
          method_(method),
          login_(login),
          response_(std::make_shared<http::Response*>(&response)) {}
    ~Call() override { *response_ = nullptr; }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

    void OnBody(std::string_view data) override {
      if (const absl::Status status = body_.Append(data); !status.ok()) {
        http::SendGrpcStatus(**response_, status);
      }
    }

    // The handler can run the node's turn, so it must run without the loop's lock.
    void OnEndOfBody() override {
      absl::StatusOr<std::string> request = body_.Take();
      if (!request.ok()) {
        return http::SendGrpcStatus(**response_, request.status());
      }
      http::SharedLoop& loop = connection_.server_.loop_;
      loop.Defer([&loop, from = connection_.shared_from_this(), &method = method_,
                  login = std::move(login_), request = *std::move(request), to = response_] {
        method.handle(from->EvidenceWith(login), request,
                      [&loop, to](absl::StatusOr<std::string> message) {
                        const MutexLock lock(loop.mutex());
                        if (*to != nullptr) {
                          message.ok() ? http::SendGrpcMessage(**to, *std::move(message))
                                       : http::SendGrpcStatus(**to, message.status());
                        }
                      });
      });
    }

   private:
    Connection& connection_;
    const RaftService::Method& method_;
    std::string login_;
    const std::shared_ptr<http::Response*> response_;  // null once the stream is gone
    http::UnaryBody body_{kMaxPeerMessageBytes};
  };

  std::unique_ptr<http::Exchange> Open(const http::Request& request,
                                       http::Response& response) override {
    const auto method = std::ranges::find_if(
        server_.methods_, [path = request.path()](const auto& one) { return path == one.path; });
    if (method == server_.methods_.end()) {
      http::SendGrpcStatus(response,
                           absl::UnimplementedError("this connection serves only RaftService"));
      return nullptr;
    }
    return std::make_unique<Call>(*this, *method, request.Find(client::kLoginMetadataKey),
                                  response);
  }

  Evidence EvidenceWith(std::string_view login) const {
    return {.address = address_,
            .connection = source_,
            .certificate = certificate_,
            .login = login,
            .is_encrypted = is_tls_};
  }

  PeerServer& server_;
  const std::string source_;
  const std::string address_ = AddressOf(source_);
  const bool is_tls_;
  std::string certificate_;
  // A host that vanishes is noticed within 15 seconds.
  http::Session::Context context_{
      .handler = *this,
      .limits = {.ping_after = std::chrono::seconds(5), .ping_reply = std::chrono::seconds(10)},
      .peer = {},
      .on_output = nullptr};
};

PeerServer::PeerServer(http::SharedLoop& loop, const std::vector<RaftService::Method>& methods,
                       std::shared_ptr<Security> security, ListenerKind listener)
    : loop_(loop),
      methods_(methods),
      security_(std::move(security)),
      listener_(listener),
      tls_({.listener = std::string(ListenerName(listener)),
            .folder = security_->folder(listener),
            .clients = security_->settings().client_certificates,
            .protocols = {"h2"}}) {}

PeerServer::~PeerServer() { Shutdown(std::chrono::system_clock::now()); }

void PeerServer::Adopt(int fd, bool is_tls) {
  const auto connection = std::make_shared<Connection>(*this, fd, is_tls);
  const MutexLock lock(loop_.mutex());
  SslHandle tls = is_tls ? tls_.NewSession() : nullptr;
  if (is_tls && tls == nullptr) {
    ::close(fd);
    return;
  }
  http::Link& adopted = loop_.Adopt(
      fd, std::move(tls),
      {.on_ready = [this, connection](http::Link& link,
                                      const SSL* ssl) { return OnReady(*connection, link, ssl); },
       .on_closed =
           [this, connection, is_tls](http::Link& link, const std::string& problem) {
             if (is_tls && links_.at(&link) == nullptr && !problem.empty()) {
               security_->NoteFailedHandshake(listener_, connection->address(), problem);
             }
             links_.erase(&link);
             link_closed_.NotifyAll();
           }});
  links_[&adopted] = nullptr;
}

absl::StatusOr<std::unique_ptr<http::Session>> PeerServer::OnReady(Connection& connection,
                                                                   http::Link& link,
                                                                   const SSL* tls) {
  std::string certificate;
  if (tls != nullptr) {
    const std::vector<tls::Certificate> chain = PeerChainOf(tls);
    certificate = chain.empty() ? "" : tls::ChainAsPem({chain.front()});
    const TlsCredentials::Peer peer{
        .host = "", .leaf_pem = certificate, .issuers_pem = tls::ChainAsPem(chain)};
    if (!security_->ClientCheckOf(listener_)(peer).empty()) {
      return absl::UnauthenticatedError("");  // the check has reported the reason
    }
  }
  std::unique_ptr<http::Session> session = connection.NewSession(link, std::move(certificate));
  links_[&link] = session.get();
  return session;
}

void PeerServer::Shutdown(std::chrono::system_clock::time_point deadline) {
  {
    const MutexLock lock(loop_.mutex());
    for (const auto& [link, session] : links_) {
      session == nullptr ? link->Close("") : session->Shutdown();
    }
  }
  loop_.Flush();
  {
    const MutexLock lock(loop_.mutex());
    while (!links_.empty() && link_closed_.WaitUntil(loop_.mutex(), deadline)) {
    }
    for (const auto& [link, session] : links_) {
      link->Close("");
    }
  }
  loop_.Drain();
}

}  // namespace kvorum::rpc
