#include "server/net/http/read_queue.h"

#include <gtest/gtest.h>

#include <asio/local/connect_pair.hpp>
#include <asio/local/stream_protocol.hpp>
#include <asio/post.hpp>
#include <string>

#include "server/runtime/clock.h"

namespace kvorum::http {
namespace {

TEST(ReadQueueTest, ARequestThatArrivesDuringALongReadIsAnsweredBeforeTheNextOne) {
  asio::io_context io(1);
  ReadQueue reads(io);
  asio::local::stream_protocol::socket client(io);
  asio::local::stream_protocol::socket server(io);
  asio::local::connect_pair(client, server);
  std::string order;
  server.async_wait(asio::socket_base::wait_read, [&](const asio::error_code& /*error*/) {
    reads.Add(1, ReadQueue::Input::kSmall,
              [&](Now) { asio::post(io, [&] { order += "answer "; }); });
  });
  for (int i = 0; i < 3; ++i) {
    reads.Add(1, ReadQueue::Input::kBulky, [&](Now start) {
      client.send(asio::buffer("x"));
      while (ReadSteadyTime() <= start.now + ReadQueue::kMaxTimePerTurn) {
      }
      order += "bulky ";
    });
  }
  io.run();
  EXPECT_EQ(order, "bulky answer bulky bulky ");
}

}  // namespace
}  // namespace kvorum::http
