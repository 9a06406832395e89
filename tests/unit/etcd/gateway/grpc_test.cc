#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <zlib.h>

#include <fstream>
#include <future>
#include <set>
#include <thread>

#include "server/etcd/gateway/gateway.h"
#include "tests/support/source_path.h"
#include "tests/unit/etcd/gateway/fixture.h"

namespace kvorum::etcd {
namespace {

using GrpcGatewayTest = GatewayFixture;

std::string Gzip(std::string text) {
  z_stream zlib{};
  deflateInit2(&zlib, 1, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY);
  std::string packed(deflateBound(&zlib, text.size()), '\0');
  zlib.next_in = reinterpret_cast<Bytef*>(text.data());
  zlib.avail_in = static_cast<uInt>(text.size());
  zlib.next_out = reinterpret_cast<Bytef*>(packed.data());
  zlib.avail_out = static_cast<uInt>(packed.size());
  EXPECT_EQ(deflate(&zlib, Z_FINISH), Z_STREAM_END);
  packed.resize(zlib.total_out);
  deflateEnd(&zlib);
  return packed;
}

TEST_F(GrpcGatewayTest, ServesTheGrpcLibraryWithCompressionAndExactErrors) {
  const auto channel = grpc::CreateChannel("127.0.0.1:" + std::to_string(port()),
                                           grpc::InsecureChannelCredentials());
  grpc::GenericStub stub(channel);
  grpc::ByteBuffer response;
  const auto put = [&](const std::string& key, const std::string& value) {
    grpc::ClientContext context;
    context.set_compression_algorithm(GRPC_COMPRESS_GZIP);
    const grpc::Slice bytes(PutOf(key, value));
    const grpc::ByteBuffer request(&bytes, 1);
    const auto done = std::make_shared<std::promise<grpc::Status>>();
    stub.UnaryCall(&context, kPutPath, {}, &request, &response,
                   [done](const grpc::Status& status) { done->set_value(status); });
    return done->get_future().get();
  };
  ASSERT_TRUE(put("k", std::string(1 << 20, 'x')).ok());
  EXPECT_GT(response.Length(), 1 << 20);
  const grpc::Status failed = put("fail", "100% of\nå");
  EXPECT_EQ(failed.error_code(), grpc::INVALID_ARGUMENT);
  EXPECT_EQ(failed.error_message(), "100% of\nå");
}

TEST_F(GrpcGatewayTest, PassesTheTokenAndTheNeedForALeader) {
  Http2Client client(port());
  const std::string head = Framed(PutOf("head"));
  EXPECT_EQ(EchoOf(client.Call(kPutPath, head)), "||127.0.0.1");
  EXPECT_EQ(EchoOf(client.Call(kPutPath, head,
                               {{"authorization", "b"}, {"token", "a"}, {"hasleader", "true"}})),
            "a||127.0.0.1|leader");
  EXPECT_EQ(EchoOf(client.Call(kPutPath, head, {{"authorization", "Bearer b"}})), "b||127.0.0.1");
  EXPECT_EQ(StatusOf(client.Call(kPutPath, head, {{"token", "bad"}})),
            "16: etcdserver: invalid auth token");
}

TEST_F(GrpcGatewayTest, ReassemblesMessagesFromSingleBytes) {
  Http2Client client(port());
  Http2Client::Stream& renewals = client.Start("/etcdserverpb.Lease/LeaseKeepAlive", "", false);
  for (const char byte : Framed("\x08\x01") + Framed("") + Framed("\x08\x02")) {
    client.Continue(renewals, {byte});
    client.Flush();
  }
  client.Continue(renewals, "", /*ends=*/true);
  EXPECT_EQ(StatusOf(client.Await(renewals)), "0: ");
  EXPECT_EQ(renewals.body, Framed("") + Framed("") + Framed(""));
}

TEST_F(GrpcGatewayTest, RefusesMalformedFramingWithoutDeliveringIt) {
  Http2Client client(port());
  const Http2Client::Fields gzip = {{"grpc-encoding", "gzip"}};
  const std::string packed = Gzip(PutOf("k"));
  EXPECT_EQ(StatusOf(client.Call(kPutPath, "")), "2: EOF");
  EXPECT_EQ(StatusOf(client.Call(kPutPath, Framed("abc").substr(0, 6))), "2: unexpected EOF");
  EXPECT_THAT(StatusOf(client.Call(kPutPath, Framed("", 2))), StartsWith("13: "));
  EXPECT_THAT(StatusOf(client.Call(kPutPath, Framed(packed, 1))), StartsWith("13: "));
  for (const std::string& broken :
       {packed.substr(0, packed.size() - 1), packed + "x", PutOf("k")}) {
    EXPECT_THAT(StatusOf(client.Call(kPutPath, Framed(broken, 1), gzip)),
                StartsWith("13: grpc: failed to decompress"));
  }
  EXPECT_THAT(StatusOf(client.Call(kPutPath, Framed(""), {{"grpc-encoding", "zstd"}})),
              StartsWith("12: "));
  EXPECT_EQ(service_.messages, 0);
  EXPECT_EQ(StatusOf(client.Call(kPutPath, Framed(packed, 1), gzip)), "0: ");
}

TEST_F(GrpcGatewayTest, RefusesAnOversizedMessageFromItsPrefix) {
  Http2Client client(port());
  const std::string largest = PutOf("k", std::string((2 << 20) - 7, 'x'));
  ASSERT_EQ(largest.size(), options_.max_request_bytes + Gateway::kRequestSlackBytes);
  EXPECT_EQ(StatusOf(client.Call(kPutPath, Framed(largest))), "0: ");
  EXPECT_EQ(
      StatusOf(client.Await(client.Start(kPutPath, Framed(largest + "x").substr(0, 5), false))),
      "8: grpc: received message larger than max (2097153 vs. 2097152)");
  EXPECT_EQ(StatusOf(client.Call(kPutPath, Framed(Gzip(std::string(20 << 20, 'x')), 1),
                                 {{"grpc-encoding", "gzip"}})),
            "8: grpc: received message after decompression larger than max 2097152");
  EXPECT_EQ(service_.messages, 1);
}

TEST_F(GrpcGatewayTest, SendsAListInPartsAndResetsTheStreamIfItFails) {
  Http2Client client(port());
  Http2Client::Stream& list = client.Call(kRangePath, Framed(RangeOf("k", 5'000)));
  etcdserverpb::RangeResponse response;
  ASSERT_EQ(StatusOf(list), "0: ");
  ASSERT_TRUE(response.ParseFromString(list.body.substr(5)));
  EXPECT_EQ(list.body, Framed(list.body.substr(5)));
  EXPECT_EQ(response.kvs_size(), 5'000);
  EXPECT_EQ(client.Call(kRangePath, Framed(RangeOf("break", 5'000))).error, NGHTTP2_INTERNAL_ERROR);
}

TEST_F(GrpcGatewayTest, RefusesEveryOmittedMethodWithAdvice) {
  Http2Client client(port());
  std::ifstream omissions(SourcePath("protos/etcd/omissions.txt"));
  int count = 0;
  for (std::string line; std::getline(omissions, line);) {
    if (!line.starts_with('#')) {
      line[line.rfind('.')] = '/';
      EXPECT_THAT(StatusOf(client.Call("/" + line, Framed(""))),
                  StartsWith("12: Kvorum does not implement"));
      ++count;
    }
  }
  EXPECT_EQ(count, 8);
  EXPECT_EQ(StatusOf(client.Call("/a.B/C", "")), "12: unknown service a.B");
  EXPECT_EQ(StatusOf(client.Call("/etcdserverpb.KV/C", "")),
            "12: unknown method C for service etcdserverpb.KV");
}

TEST_F(GrpcGatewayTest, NamesEveryMethodDifferently) {
  std::set<std::string_view> names;
  for (int method = 0; method <= static_cast<int>(Method::kHealth); ++method) {
    EXPECT_TRUE(names.insert(LabelOf(static_cast<Method>(method))).second);
  }
  EXPECT_EQ(LabelOf(Method::kLeaseGrant), "etcd/LeaseGrant");
}

TEST_F(GrpcGatewayTest, ReportsHealthAndItsChanges) {
  const std::string serving = Framed("\x08\x01");
  const std::string not_serving = Framed("\x08\x02");
  Http2Client client(port());
  Http2Client::Stream& watch = client.Start("/grpc.health.v1.Health/Watch", Framed(""));
  EXPECT_EQ(client.Call("/grpc.health.v1.Health/Check", Framed("")).body, serving);
  service_.has_leader = false;
  EXPECT_EQ(client.Call("/grpc.health.v1.Health/Check", Framed("")).body, not_serving);
  EXPECT_TRUE(client.RunUntil([&] { return watch.body == serving + not_serving; }));
  EXPECT_EQ(StatusOf(client.Call("/grpc.health.v1.Health/Check", Framed("\n\x01x"))),
            "5: unknown service");
}

TEST_F(GrpcGatewayTest, AHalfCloseKeepsAWatchAndAResetCancelsIt) {
  Http2Client client(port());
  std::vector<Http2Client::Stream*> watches;
  while (watches.size() < 3'000) {
    watches.push_back(&client.Start(kWatchPath, Framed(WatchOf("k"))));
  }
  ASSERT_TRUE(client.RunUntil([&] { return !watches.back()->body.empty(); }));
  EXPECT_EQ(service_.open_calls, 3'000);
  for (const Http2Client::Stream* watch : watches) {
    nghttp2_submit_rst_stream(client.h2(), 0, watch->id, NGHTTP2_CANCEL);
  }
  EXPECT_EQ(EchoOf(client.Call(kPutPath, Framed(PutOf("k", "v")))), "v");
  EXPECT_EQ(service_.cancelled_calls, 3'000);
}

TEST_F(GrpcGatewayTest, StopEndsStreamsAndFinishesUnaryCalls) {
  options_.limits.shutdown = std::chrono::minutes(1);
  Http2Client client(port());
  TestSocket json(port());
  json.Send(Post("/v3/watch", "{}"));
  Http2Client::Stream& watch = client.Start(kWatchPath, Framed(WatchOf("k")), false);
  Http2Client::Stream& lock = client.Start("/v3lockpb.Lock/Lock", Framed(""));
  Http2Client::Stream& put = client.Start(kPutPath, Framed(PutOf("hold")));
  client.Flush();
  ASSERT_TRUE(Eventually([&] { return service_.messages == 4; }));

  std::jthread stopper([this] { server_->Stop(); });
  EXPECT_EQ(StatusOf(client.Await(watch)), "14: etcdserver: server stopped");
  EXPECT_EQ(StatusOf(client.Await(lock)), "14: etcdserver: server stopped");
  EXPECT_EQ(client.received(NGHTTP2_GOAWAY), 1);
  EXPECT_THAT(json.ReceiveAll(),
              HasSubstr(R"({"error":{"code":14,"message":"etcdserver: server stopped",)"));
  EXPECT_FALSE(put.is_closed);
  server_->Post([this] { service_.Release(); });
  EXPECT_EQ(StatusOf(client.Await(put)), "0: ");
}

TEST_F(GrpcGatewayTest, StopCancelsCallsThatDoNotFinish) {
  options_.limits.shutdown = kShortLimit;
  Http2Client client(port());
  client.Start(kPutPath, Framed(PutOf("hold")));
  client.Flush();
  ASSERT_TRUE(Eventually([&] { return service_.messages == 1; }));
  server_->Stop();
  EXPECT_EQ(service_.cancelled_calls, 1);
}

TEST_F(GrpcGatewayTest, ATaskThatPostsItselfDoesNotStarveSocketsOrTimers) {
  port();
  std::atomic<bool> has_fired = false;
  const std::function<void()> spin = [&] { server_->Post(spin); };
  server_->Post(spin);
  server_->Post([&] { server_->RunAfter(kShortLimit, [&] { has_fired = true; }); });
  ExpectOthersAreServed();
  EXPECT_TRUE(Eventually([&] { return has_fired.load(); }));
  server_->Stop();
}

}  // namespace
}  // namespace kvorum::etcd
