// A server without TLS, or with an outdated version, must not receive any byte of a request.

#include <arpa/inet.h>
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <thread>

#include "server/base/mutex.h"
#include "server/net/listening_sockets.h"
#include "tests/unit/rpc/peer_security_fixture.h"

namespace kvorum::rpc {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// Responds to any input like a plaintext HTTP/2 server, and stores the input.
class PlaintextServer {
 public:
  PlaintextServer()
      : acceptor_("test-listener", *ListeningSockets::Open("test-listener", "127.0.0.1:0"),
                  ConnectionLimits{.connections = 100}, [this](int fd) { Answer(fd); }) {}

  int port() const { return acceptor_.port(); }
  std::string heard() {
    MutexLock lock(mutex_);
    return heard_;
  }

 private:
  // This may block the acceptor's thread, because no other client connects.
  void Answer(int fd) {
    constexpr std::array<char, 9> kSettings = {0, 0, 0, 4, 0, 0, 0, 0, 0};
    const timeval limit{.tv_sec = 1, .tv_usec = 0};
    ::fcntl(fd, F_SETFL, 0);
    ::setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    std::array<char, 4096> buffer;
    for (ssize_t count = 1; count > 0;) {
      count = ::recv(fd, buffer.data(), buffer.size(), 0);
      MutexLock lock(mutex_);
      heard_.append(buffer.data(), static_cast<size_t>(std::max<ssize_t>(count, 0)));
      ::send(fd, kSettings.data(), kSettings.size(), MSG_NOSIGNAL);
    }
    ::close(fd);
  }

  Mutex mutex_;
  std::string heard_ GUARDED_BY(mutex_);
  ConnectionAcceptor acceptor_;  // declared last, because its thread uses the other members
};

// Returns true if `port` completes a handshake with a client that uses the certificate in `folder`
// and supports TLS up to `newest_version`.
bool ShakesHands(int port, const std::string& folder, int newest_version) {
  using Context = std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>;
  using Connection = std::unique_ptr<SSL, decltype(&SSL_free)>;
  const Context context(SSL_CTX_new(TLS_client_method()), &SSL_CTX_free);
  SSL_CTX_set_min_proto_version(context.get(), TLS1_VERSION);
  SSL_CTX_set_max_proto_version(context.get(), newest_version);
  SSL_CTX_set_cipher_list(context.get(), "ALL:@SECLEVEL=0");  // enables old TLS versions
  SSL_CTX_use_certificate_chain_file(context.get(), (folder + "/tls.crt").c_str());
  SSL_CTX_use_PrivateKey_file(context.get(), (folder + "/tls.key").c_str(), SSL_FILETYPE_PEM);
  const Connection connection(SSL_new(context.get()), &SSL_free);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  EXPECT_EQ(::connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  SSL_set_fd(connection.get(), fd);
  const bool is_done = SSL_connect(connection.get()) == 1;
  ::close(fd);
  return is_done;
}

class DowngradeTest : public PeerSecurityTest {};

TEST_F(DowngradeTest, WhoAnswersInPlaintextHearsNoRequest) {
  for (const TlsMode mode : {TlsMode::kPrefer, TlsMode::kRequire}) {
    PlaintextServer server;
    const auto port = static_cast<uint16_t>(server.port());
    const auto security = Open(SettingsOf(authority_.Give("controller-2"), mode));
    const auto stub = v1::ClusterService::NewStub(
        OpenPeerChannel({"127.0.0.1", port}, *ParseNumeric("127.0.0.1", port), *security));
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(10));
    v1::DescribeNodeResponse response;
    EXPECT_EQ(stub->DescribeNode(&context, {}, &response).error_code(),
              grpc::StatusCode::UNAVAILABLE);
    EXPECT_THAT(server.heard(), StartsWith("\x16"));
    EXPECT_THAT(server.heard(), Not(HasSubstr("kvorum")));
  }
}

TEST_F(DowngradeTest, Tls12IsTheOldestThatIsSpoken) {
  const std::string client = authority_.Give("controller-2");
  for (const TlsMode mode : {TlsMode::kAllow, TlsMode::kRequire}) {
    Listen(SettingsOf(authority_.Give("controller-1"), mode));
    EXPECT_TRUE(ShakesHands(server_->port(), client, TLS1_2_VERSION));
    EXPECT_FALSE(ShakesHands(server_->port(), client, TLS1_1_VERSION));
  }
}

}  // namespace
}  // namespace kvorum::rpc
