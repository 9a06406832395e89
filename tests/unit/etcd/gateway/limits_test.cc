#include <list>

#include "tests/unit/etcd/gateway/fixture.h"

namespace kvorum::etcd {
namespace {

using ConnectionLimitsTest = GatewayFixture;

constexpr char kHttp2Preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr char kFloodJson[] = R"({"create_request":{"key":"Zmxvb2Q="}})";

// Sends `byte` repeatedly, and returns true once the server has closed the connection.
bool DripUntilClosed(TestSocket& socket, char byte) {
  return Eventually([&] { return !socket.Send({&byte, 1}); });
}

TEST_F(ConnectionLimitsTest, ClosesSilentConnections) {
  options_.limits.head = options_.limits.idle = options_.limits.linger = kShortLimit;
  EXPECT_EQ(Exchange(""), "");
  EXPECT_EQ(Exchange("PR"), "");
  EXPECT_NE(Exchange(kHttp2Preface), "");
  EXPECT_THAT(Exchange("GET /version HTTP/1.1\r\n"), StartsWith("HTTP/1.1 408 "));
  TestSocket idle(port());
  idle.Send("GET /version HTTP/1.1\r\n\r\n");
  idle.ReceiveAll();
  EXPECT_TRUE(HasNoConnections());  // although `idle` has not closed its end
}

TEST_F(ConnectionLimitsTest, ADrippingHeadDoesNotExtendItsLimit) {
  options_.limits.head = options_.limits.linger = kShortLimit;
  TestSocket http1(port());
  http1.Send("GET /version HTTP/1.1\r\n\r\nGET /");
  EXPECT_TRUE(DripUntilClosed(http1, 'x'));
  Http2Client http2(port());
  http2.Flush();
  http2.socket().Send(std::string("\x00\x3f\x00\x01\x04\x00\x00\x00\x01", 9) +  // HEADERS of 16,128
                      std::string("\x00\x01x\x7f\x80\x70", 6));                 // with a long value
  EXPECT_TRUE(DripUntilClosed(http2.socket(), 'x'));
}

TEST_F(ConnectionLimitsTest, ASlowBodyEndsOnlyItsOwnCall) {
  options_.limits.body = options_.limits.linger = kShortLimit;
  Http2Client client(port());
  Http2Client::Stream& idle = client.Start(kWatchPath, Framed(WatchOf("k")), false);
  Http2Client::Stream& lock = client.Start("/v3lockpb.Lock/Lock", Framed(""), false);
  EXPECT_EQ(client.Await(client.Start(kPutPath, "", false)).error, NGHTTP2_CANCEL);
  EXPECT_EQ(client.Await(client.Start(kWatchPath, Framed("") + '\0', false)).error, NGHTTP2_CANCEL);
  EXPECT_EQ(service_.cancelled_calls, 2);
  EXPECT_FALSE(idle.is_closed || lock.is_closed);

  const std::string head = "POST /v3/kv/put HTTP/1.1\r\nContent-Length: 999999\r\n\r\n{";
  EXPECT_THAT(Exchange(head), StartsWith("HTTP/1.1 408 "));
  TestSocket dripping(port());
  dripping.Send(head);
  EXPECT_TRUE(DripUntilClosed(dripping, ' '));
}

TEST_F(ConnectionLimitsTest, RefusesLargeAndMalformedHeads) {
  const std::string large(17 << 10, 'x');
  std::string many;
  while (many.size() < (16 << 10)) {
    many += "a: b\r\n";
  }
  for (const std::string& head : {"GET /" + large, "GET / HTTP/1.1\r\na: " + large + "\r\n\r\n",
                                  "GET / HTTP/1.1\r\n" + many}) {
    EXPECT_THAT(Exchange(head), StartsWith("HTTP/1.1 431 "));
  }
  for (const char* head :
       {"\x16\x03\x01 \r\n\r\n", "GET /\r\n\r\n", "POST / HTTP/1.1\r\nContent-Length: -1\r\n\r\n",
        "POST / HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n",
        "POST / HTTP/1.1\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n"}) {
    EXPECT_THAT(Exchange(head), StartsWith("HTTP/1.1 400 ")) << head;
  }
  Http2Client client(port());
  EXPECT_EQ(client.Call(kPutPath, Framed(""), {{"a", large}}).headers[":status"], "431");
  EXPECT_EQ(StatusOf(client.Call(kPutPath, Framed(""), {{"a", large.substr(2 << 10)}})), "0: ");
}

TEST_F(ConnectionLimitsTest, ReportsAProtocolErrorButNotTheFarewellOfGosClient) {
  const std::string go_away("\0\0\x08\x07\0\0\0\0\0\0\0\0\x01\0\0\0\0", 17);  // names stream 1
  const std::string data_without_stream("\0\0\0\0\0\0\0\0\0", 9);
  for (const auto& [frame, rejections] : {std::pair(go_away, 0), {data_without_stream, 1}}) {
    {
      Http2Client client(port());
      client.Call(kPutPath, Framed(""));
      client.socket().Send(frame);
      client.socket().ReceiveAll();
    }
    ASSERT_TRUE(HasNoConnections());
    EXPECT_EQ(server_->numbers().rejections, rejections);
  }
}

TEST_F(ConnectionLimitsTest, PingsASilentClientAndClosesItIfItDoesNotReply) {
  options_.limits.ping_after = options_.limits.linger = kShortLimit;
  options_.limits.ping_reply = std::chrono::seconds(1);
  Http2Client client(port());
  client.Start(kWatchPath, Framed(WatchOf("k")), false);
  EXPECT_TRUE(client.RunUntil([&] { return client.received(NGHTTP2_PING) == 3; }));
  EXPECT_EQ(service_.cancelled_calls, 0);
  EXPECT_TRUE(HasNoConnections());
  EXPECT_EQ(service_.cancelled_calls, 1);
}

TEST_F(ConnectionLimitsTest, AWatchWithAClosedWindowOnlyFallsBehind) {
  options_.limits.send = kShortLimit;
  Http2Client client(port());
  std::vector<Http2Client::Stream*> stalled;
  while (stalled.size() < 40) {  // together above the backlog of a connection
    stalled.push_back(&client.Start(kWatchPath, Framed(WatchOf("flood"))));
    stalled.back()->reads = false;
  }
  ASSERT_TRUE(client.RunUntil([&] { return stalled.back()->body.size() == 65'535; }));
  EXPECT_EQ(StatusOf(client.Call(kRangePath, Framed(RangeOf("k", 5'000)))), "0: ");
  // A complete response that the client does not read is dropped, unlike a watch.
  Http2Client::Stream& unread = client.Start(kRangePath, Framed(RangeOf("k", 100)));
  unread.reads = false;
  EXPECT_EQ(client.Await(unread).error, NGHTTP2_CANCEL);
  EXPECT_LE(service_.flooded_bytes,
            stalled.size() * (65'535 + http::kMaxUnsentBytes + TestService::kFloodEventBytes));
  client.ResumeReading(*stalled.front());
  EXPECT_TRUE(client.RunUntil([&] { return stalled.front()->body.size() > (2 << 20); }));
  EXPECT_EQ(service_.cancelled_calls, 0);
}

TEST_F(ConnectionLimitsTest, ABlockedSocketStillReadsAndAnswersEveryPing) {
  Http2Client client(port());
  const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 1 << 30};
  nghttp2_submit_settings(client.h2(), 0, &window, 1);
  Http2Client::Stream& flood = client.Start(kWatchPath, Framed(WatchOf("flood")));
  client.Flush();
  TestSocket json(port());
  json.Send(Post("/v3/watch", kFloodJson));
  ASSERT_TRUE(Eventually([&] { return service_.messages == 2; }));
  for (size_t before = 0;
       std::exchange(before, service_.flooded_bytes) != service_.flooded_bytes;) {
    ExpectOthersAreServed();
    ASSERT_LT(before, 64 << 20);  // the kernel's buffers hold a few MiB
  }
  for (int i = 0; i < 5'000; ++i) {
    nghttp2_submit_ping(client.h2(), 0, nullptr);
  }
  const int64_t messages = service_.messages;
  Http2Client::Stream& put = client.Start(kPutPath, Framed(PutOf("k", "v")));
  client.Flush();
  EXPECT_TRUE(Eventually([&] { return service_.messages == messages + 1; }));
  EXPECT_EQ(EchoOf(client.Await(put)), "v");  // the busy stream does not starve it
  EXPECT_EQ(client.received(NGHTTP2_PING), 5'000);
  EXPECT_FALSE(flood.is_closed);
}

TEST_F(ConnectionLimitsTest, AStreamThatIsNotReadGetsNoWindowForMoreRequests) {
  Http2Client client(port());
  const std::string request = Framed(WatchOf(std::string(1 << 20, 'k')));
  Http2Client::Stream& watch = client.Start(kWatchPath, Framed(WatchOf("flood")), false);
  watch.reads = false;
  ASSERT_TRUE(client.RunUntil([&] { return watch.body.size() == 65'535; }));
  for (int i = 0; i < 6; ++i) {
    client.Continue(watch, request);
  }
  for (int i = 0; i < 3; ++i) {
    client.Call(kPutPath, Framed(""));
  }
  EXPECT_GT(watch.unsent.size(), request.size());
  client.ResumeReading(watch);
  EXPECT_TRUE(client.RunUntil([&] { return service_.messages == 1 + 3 + 6; }));
}

TEST_F(ConnectionLimitsTest, ClosesAConnectionThatHoldsTooManyUnreadBytes) {
  Http2Client client(port());
  for (int i = 0; i < 1'500; ++i) {  // each holds 256 KiB, and the budget is 256 MiB
    client.Start(kWatchPath, Framed(WatchOf("flood"))).reads = false;
  }
  EXPECT_FALSE(client.RunUntil([] { return false; }));
  EXPECT_TRUE(Eventually([&] { return service_.open_calls == 0; }));
  ExpectOthersAreServed();
}

TEST_F(ConnectionLimitsTest, ClosesAnHttp1ClientThatDoesNotReadItsResponses) {
  options_.limits.send = kShortLimit;
  TestSocket socket(port());
  std::string requests;
  for (int i = 0; i < 200; ++i) {
    requests += Post("/v3/kv/range", R"({"limit":150})");
  }
  socket.Send(requests);
  EXPECT_TRUE(Eventually([&] { return server_->numbers().rejections == 1; }));
  EXPECT_LT(service_.messages, 200);
}

TEST_F(ConnectionLimitsTest, RefusesConnectionsAboveTheLimit) {
  options_.max_connections = 3;
  std::list<Http2Client> clients;
  while (clients.size() < 3) {
    clients.emplace_back(port()).Call(kPutPath, Framed(""));
  }
  EXPECT_EQ(Get("/version"), "");
  clients.clear();
  EXPECT_TRUE(HasNoConnections());
  ExpectOthersAreServed();
}

}  // namespace
}  // namespace kvorum::etcd
