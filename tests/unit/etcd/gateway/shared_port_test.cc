#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <future>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/net/http/server.h"
#include "tests/support/process.h"
#include "tests/support/test_authority.h"
#include "tests/unit/etcd/gateway/clients.h"

namespace kvorum::etcd {
namespace {

// Attaches each connection to the tenant that its path names, and records the order of requests.
class AttachingHandler final : public http::Handler {
 public:
  std::unique_ptr<http::Exchange> Open(const http::Request& request,
                                       http::Response& response) override {
    const char tenant = request.path().back();
    *request.peer().attachment = marks_.try_emplace(tenant, std::make_shared<char>()).first->second;
    order += tenant;
    on_open();
    http::SendText(response, 200, "done");
    return nullptr;
  }

  std::string order;
  std::function<void()> on_open = [] {};

 private:
  std::map<char, http::Attachment> marks_;
};

// Runs `send` on the loop, so that all its requests are waiting when the loop reads the first.
void WhileHolding(http::Server& server, const std::function<void()>& send) {
  std::packaged_task<void()> task(send);
  const std::future<void> is_done = task.get_future();
  server.Post(std::move(task));
  is_done.wait();
}

TEST(SharedPortTest, ARequestDoesNotWaitForAllConnectionsOfAnotherTenant) {
  constexpr size_t kBusyConnections = 300;  // more than two polls report
  AttachingHandler handler;
  http::Server::Options options;
  options.name = "test";
  http::Server server(options);
  ASSERT_TRUE(server.Listen("127.0.0.1:0", handler).ok());
  server.Post([&] { server.Serve({http::Server::Port()}); });

  std::list<TestSocket> sockets;
  while (sockets.size() <= kBusyConnections) {
    sockets.emplace_back(server.port());
  }
  const auto send_all = [&] {
    for (TestSocket& socket : sockets) {
      socket.Send(Post(&socket == &sockets.back() ? "/q" : "/b", ""));
    }
  };
  const auto await_all = [&] {
    for (TestSocket& socket : sockets) {
      socket.ReceiveUntil("done");
    }
  };
  send_all();
  await_all();

  WhileHolding(server, [&] {
    handler.order.clear();
    send_all();
  });
  await_all();
  sockets.clear();
  server.Stop();

  ASSERT_EQ(handler.order.size(), kBusyConnections + 1);
  EXPECT_LE(handler.order.find('q'), 1U) << handler.order;
}

std::string NewClientHello() {
  const std::unique_ptr<SSL_CTX, tls::Freer<&SSL_CTX_free>> context(SSL_CTX_new(TLS_method()));
  const SslHandle session(SSL_new(context.get()));
  BIO* const output = BIO_new(BIO_s_mem());
  SSL_set_bio(session.get(), BIO_new(BIO_s_mem()), output);
  SSL_connect(session.get());
  std::string hello(BIO_ctrl_pending(output), '\0');
  BIO_read(output, hello.data(), static_cast<int>(hello.size()));
  return hello;
}

TEST(SharedPortTest, ARequestDoesNotWaitForAllHandshakesOfNewConnections) {
  constexpr int kNewConnections = 50;
  const kvorum::testing::TemporaryDirectory directory("handshakes");
  const auto folder = std::make_shared<CertificateFolder>(
      tls::FilesIn(kvorum::testing::TestAuthority(directory.path()).Give("server")),
      std::vector<std::string>());
  folder->Look(std::chrono::system_clock::now());
  AttachingHandler handler;
  http::Server server({.name = "test", .certificates = folder});
  ASSERT_TRUE(server.Listen("127.0.0.1:0", handler).ok());
  server.Post([&] { server.Serve({http::Server::Port()}); });

  std::list<TestSocket> newcomers;
  while (newcomers.size() < kNewConnections) {
    newcomers.emplace_back(server.port());
  }
  TestSocket quiet(server.port());
  quiet.StartTls("\x08http/1.1");
  quiet.Send(Post("/q", ""));
  quiet.ReceiveUntil("done");

  ptrdiff_t handshakes_before = -1;
  WhileHolding(server, [&] {
    handler.on_open = [&] {
      handshakes_before = std::ranges::count_if(newcomers, &TestSocket::has_input);
    };
    for (TestSocket& socket : newcomers) {
      socket.Send(NewClientHello());
    }
    quiet.Send(Post("/q", ""));
  });
  quiet.ReceiveUntil("done");
  for (TestSocket& socket : newcomers) {
    EXPECT_THAT(socket.Receive(), ::testing::StartsWith("\x16\x03"));
  }
  server.Stop();
  EXPECT_THAT(handshakes_before, ::testing::AnyOf(0, 1));
}

}  // namespace
}  // namespace kvorum::etcd
