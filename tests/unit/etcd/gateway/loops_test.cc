// A server with several loops, over real sockets.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <future>
#include <list>
#include <memory>
#include <string>

#include "server/net/http/server.h"
#include "tests/support/eventually.h"
#include "tests/unit/etcd/gateway/clients.h"

namespace kvorum::etcd {
namespace {

// Answers each request with the number of its loop.
class NumberedHandler final : public http::Handler {
 public:
  void BeforeInput() override { before_input(); }
  std::unique_ptr<http::Exchange> Open(const http::Request& /*request*/,
                                       http::Response& response) override {
    SendText(response, 200, "loop=" + std::to_string(loop) + ";done");
    return nullptr;
  }

  size_t loop = 0;
  std::function<void()> before_input = [] {};
};

class ServerLoopsTest : public ::testing::Test {
 protected:
  static constexpr size_t kLoops = 3;

  void Start(size_t max_connections) {
    http::Server::Options options;
    options.name = "test";
    options.loops = kLoops;
    options.max_connections = max_connections;
    server_ = std::make_unique<http::Server>(options);
    ASSERT_TRUE(
        server_->Listen("127.0.0.1:0", {&handlers_.at(0), &handlers_.at(1), &handlers_.at(2)})
            .ok());
    for (size_t loop = kLoops; loop-- > 0;) {
      handlers_.at(loop).loop = loop;
      server_->Post([this, loop] { server_->Serve({http::Server::Port()}, loop); }, loop);
    }
  }

  // Opens a connection that stays open, and returns the digit of its loop.
  char Connect() {
    TestSocket& socket = sockets_.emplace_back(server_->port());
    socket.Send(Post("/", ""));
    const std::string response = socket.ReceiveUntil("done");
    return response.at(response.find("loop=") + 5);
  }

  bool HasConnections(int64_t count) {
    return kvorum::testing::Eventually([&] { return server_->numbers().connections == count; });
  }

  std::array<NumberedHandler, kLoops> handlers_;
  std::unique_ptr<http::Server> server_;
  std::list<TestSocket> sockets_;
};

TEST_F(ServerLoopsTest, AConnectionGoesToTheLoopWithTheFewest) {
  Start(/*max_connections=*/100);
  std::string loops;
  while (loops.size() < 6) {
    loops += Connect();
  }
  EXPECT_EQ(loops, "012012");
  sockets_.erase(std::next(sockets_.begin(), 4));
  sockets_.erase(std::next(sockets_.begin(), 1));
  ASSERT_TRUE(HasConnections(4));
  EXPECT_EQ(Connect(), '1');
  EXPECT_EQ(Connect(), '1');
}

TEST_F(ServerLoopsTest, TheLimitOfConnectionsCountsAllLoops) {
  Start(/*max_connections=*/2);
  Connect();
  Connect();
  EXPECT_EQ(TestSocket(server_->port()).ReceiveAll(), "");
  EXPECT_EQ(server_->numbers().rejections, 1);
  EXPECT_TRUE(HasConnections(2));
}

TEST_F(ServerLoopsTest, ARequestIsNotHandledAfterTheHandlerHasChangedItsPort) {
  Start(/*max_connections=*/100);
  Connect();
  ASSERT_EQ(Connect(), '1');
  std::promise<void> is_set;
  server_->Post(
      [&] {
        handlers_[1].before_input = [this] { server_->Serve({{.label = 7}}, /*loop=*/1); };
        is_set.set_value();
      },
      /*loop=*/1);
  is_set.get_future().wait();
  sockets_.back().Send(Post("/", ""));
  EXPECT_THAT(sockets_.back().ReceiveAll(), ::testing::Not(::testing::HasSubstr("200")));
}

}  // namespace
}  // namespace kvorum::etcd
