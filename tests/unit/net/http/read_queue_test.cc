#include "server/net/http/read_queue.h"

#include <gtest/gtest.h>

#include <asio/local/connect_pair.hpp>
#include <asio/local/stream_protocol.hpp>
#include <asio/post.hpp>
#include <functional>
#include <string>
#include <utility>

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

TEST(ReadQueueTest, ATrickleOfCheapReadsStarvesNoOtherRead) {
  constexpr int kMaxCheapReads = 1'000;
  asio::io_context io(1);
  ReadQueue reads(io);
  int cheap_reads = 0;
  int cheap_reads_before_last = 0;
  const auto record = [&](Now) { cheap_reads_before_last = cheap_reads; };
  // One arrives for each turn, like the window updates of a client that reads a large response.
  std::function<void()> trickle = [&] {
    reads.Add(1, ReadQueue::Input::kSmall, [&](Now) {
      if (++cheap_reads < kMaxCheapReads) {
        asio::post(io, trickle);
      }
    });
  };
  // The owners 2 and 3 have used more time than the trickle needs for many turns.
  for (const auto& [owner, input] :
       {std::pair(2, ReadQueue::Input::kBulky), std::pair(3, ReadQueue::Input::kSmall)}) {
    reads.Add(owner, input, [owner](Now) {
      for (const TimePoint end = ReadSteadyTime() + owner * ReadQueue::kMaxTimePerTurn;
           ReadSteadyTime() < end;) {
      }
    });
    reads.Add(owner, input, record);
  }
  trickle();
  io.run();
  EXPECT_EQ(cheap_reads, kMaxCheapReads);
  EXPECT_LT(cheap_reads_before_last, 10);
}

}  // namespace
}  // namespace kvorum::http
