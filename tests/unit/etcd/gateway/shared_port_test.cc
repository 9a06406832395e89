#include <gtest/gtest.h>

#include <future>
#include <list>
#include <map>
#include <memory>
#include <string>

#include "server/net/http/server.h"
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
    http::SendText(response, 200, "done");
    return nullptr;
  }

  std::string order;

 private:
  std::map<char, http::Attachment> marks_;
};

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

  // The loop is held, so that all second requests are waiting when it reads the first.
  std::promise<void> is_held;
  std::promise<void> release;
  server.Post([&] {
    handler.order.clear();
    is_held.set_value();
    release.get_future().wait();
  });
  is_held.get_future().wait();
  send_all();
  release.set_value();
  await_all();
  sockets.clear();
  server.Stop();

  ASSERT_EQ(handler.order.size(), kBusyConnections + 1);
  EXPECT_LE(handler.order.find('q'), 1U) << handler.order;
}

}  // namespace
}  // namespace kvorum::etcd
