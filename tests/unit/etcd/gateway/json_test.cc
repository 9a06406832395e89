#include <fmt/format.h>
#include <google/protobuf/util/json_util.h>

#include "server/etcd/gateway/json_reader.h"
#include "server/etcd/gateway/json_writer.h"
#include "tests/unit/etcd/gateway/fixture.h"

namespace kvorum::etcd {
namespace {

using JsonGatewayTest = GatewayFixture;

constexpr char kEchoedKey[] = R"({"prev_kv":{"key":"YQ=="}})";

std::string ChunkOf(const std::string& data) {
  return fmt::format("{:x}\r\n{}\r\n", data.size(), data);
}

TEST_F(JsonGatewayTest, UsesProtobufsMappingWithTheOriginalNames) {
  EXPECT_EQ(PostOnce("/v3/kv/put", R"({"key":"YQ==","value":"_-8","lease":9007199254740993})"),
            "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 68\r\n"
            "Connection: close\r\n\r\n"
            R"({"prev_kv":{"key":"YQ==","value":"/+8=","lease":"9007199254740993"}})");
  for (const char* body : {R"( {"key":"YQ==","other":{"a":["}\"",1]},"lease":"0"} ignored)",
                           R"({"key":"YQ==","prevKv":true,"value":null})"}) {
    EXPECT_THAT(PostOnce("/v3beta/kv/put?x=1", body, "Content-Type: text/plain\r\n"),
                EndsWith(kEchoedKey));
  }
  EXPECT_THAT(PostOnce("/v3/kv/lease/revoke", ""), EndsWith("\r\n\r\n{}"));
  Http2Client client(port());
  EXPECT_EQ(client.Call("/v3/kv/put", R"({"key":"YQ=="})").body, kEchoedKey);
}

TEST_F(JsonGatewayTest, ReadsNestedMessagesListsAndEnums) {
  const auto read = [](const std::string& json) {
    etcdserverpb::TxnRequest request;
    const absl::StatusOr<std::string> wire = JsonToWire(json, request);
    return wire.ok() && request.ParseFromString(*wire) ? request.SerializeAsString() : "refused";
  };
  etcdserverpb::TxnRequest expected;
  etcdserverpb::Compare& compare = *expected.add_compare();
  compare.set_target(etcdserverpb::Compare::MOD);
  compare.set_result(etcdserverpb::Compare::LESS);
  compare.set_mod_revision(0);
  expected.add_success()->mutable_request_txn()->add_failure()->mutable_request_range()->set_limit(
      1000);
  expected.add_success();
  EXPECT_EQ(read(R"({"compare":[{"target":"MOD","result":2,"modRevision":"0","version":null}],
                     "success":[{"request_txn":{"failure":[{"request_range":
                                    {"limit":1e3,"sort_order":"UNKNOWN"}}]}},
                                {"":{"request_put":{}}}],
                     "failure":[]})"),
            expected.SerializeAsString());
  for (const char* json : {R"({"compare":{}})", R"({"compare":[null]})", R"({"compare":[[]]})",
                           R"({"compare":[{"version":1,"lease":1}]})"}) {
    EXPECT_EQ(read(json), "refused") << json;
  }
}

TEST(JsonReaderTest, TakesTheLastValueOfARepeatedName) {
  etcdserverpb::TxnRequest expected;
  expected.add_compare()->set_version(2);
  const char* const json = R"({"compare":[{},{}],"compare":[{"version":1,"version":2}],
                               "success":[{}],"success":null})";
  EXPECT_EQ(JsonToWire(json, expected).value(), expected.SerializeAsString());
}

// The size matters too, because the limit of a request applies to it.
TEST(JsonReaderTest, EncodesLikeProtobufWhereNestedLengthsNeedAnotherByte) {
  for (const size_t value_bytes : {0, 100, 16'350}) {
    etcdserverpb::TxnRequest request;
    etcdserverpb::TxnRequest* level = &request;
    for (int depth = 0; depth < 12; ++depth) {
      level->add_compare()->set_version(depth - 1);
      level->add_success()->mutable_request_range()->set_limit(depth);
      level = level->add_failure()->mutable_request_txn();
    }
    level->add_success()->mutable_request_put()->set_value(std::string(value_bytes, '\xff'));
    std::string json;
    ASSERT_TRUE(google::protobuf::util::MessageToJsonString(request, &json).ok());
    EXPECT_TRUE(JsonToWire(json, request).value() == request.SerializeAsString()) << value_bytes;
  }
}

TEST(JsonReaderTest, FindsTheEndOfAnObjectWhereverItsEscapesAreCut) {
  const std::string_view object = R"({"a":"\\","}":"\"}\\\"}\\\\","":["\\\\\"]"]})";
  const std::string stream = std::string(object) + "{}";
  for (size_t piece_bytes = 1; piece_bytes <= stream.size(); ++piece_bytes) {
    JsonSplitter splitter;
    std::string taken;
    do {
      std::string_view piece = std::string_view(stream).substr(taken.size(), piece_bytes);
      ASSERT_FALSE(piece.empty()) << piece_bytes;
      taken += splitter.Take(piece).value();
    } while (splitter.is_inside());
    EXPECT_EQ(taken, object) << piece_bytes;
  }
}

TEST_F(JsonGatewayTest, PrintsLikeProtobuf) {
  etcdserverpb::TxnResponse txn;
  txn.mutable_header()->set_cluster_id(UINT64_MAX);
  txn.set_succeeded(true);
  txn.add_responses()->mutable_response_put();
  txn.add_responses()->mutable_response_range()->add_kvs()->set_version(-1);
  etcdserverpb::WatchResponse watch;
  watch.set_cancel_reason("\"å\\\x01");
  watch.add_events()->set_type(mvccpb::Event::DELETE);
  watch.add_events();
  etcdserverpb::StatusResponse status;
  status.add_errors("a");
  status.add_errors("b");
  status.set_dbsizeinuse(3);
  for (const auto* message : std::vector<google::protobuf::Message*>{&txn, &watch, &status}) {
    google::protobuf::util::JsonPrintOptions options;
    options.preserve_proto_field_names = true;
    std::string expected;
    ASSERT_TRUE(google::protobuf::util::MessageToJsonString(*message, &expected, options).ok());
    std::string text;
    JsonObjectWriter writer;
    writer.Begin(*message->GetDescriptor(), message->ByteSizeLong(), text);
    EXPECT_TRUE(writer.Add(message->SerializeAsString(), text));
    EXPECT_EQ(text, expected);
  }
}

TEST_F(JsonGatewayTest, PrintsAMessageWhosePartsEndInsideNestedOnes) {
  etcdserverpb::TxnResponse txn;
  etcdserverpb::RangeResponse& range = *txn.add_responses()->mutable_response_range();
  range.add_kvs()->set_key("a");
  range.add_kvs()->set_key("b");
  const std::string wire = txn.SerializeAsString();
  std::string text;
  JsonObjectWriter writer;
  writer.Begin(*txn.GetDescriptor(), wire.size(), text);
  for (const std::string& part : {wire.substr(0, 4), wire.substr(4, 5), wire.substr(9)}) {
    EXPECT_TRUE(writer.Add(part, text));
  }
  EXPECT_EQ(text, R"({"responses":[{"response_range":{"kvs":[{"key":"YQ=="},{"key":"Yg=="}]}}]})");
}

TEST_F(JsonGatewayTest, GivesEtcdsErrors) {
  const auto expect = [](const std::string& answer, const std::string& status, const char* body) {
    EXPECT_THAT(answer, StartsWith("HTTP/1.1 " + status));
    EXPECT_THAT(answer, HasSubstr(body));
  };
  expect(PostOnce("/v3/x", "{}"), "404", R"({"code":5,"message":"Not Found","error":"Not Found"})");
  expect(Get("/v3/kv/range"), "501", R"({"code":12,"message":"Method Not Allowed",)");
  expect(Get("/v2/keys"), "404", "404 page not found\n");
  expect(PostOnce("/version", ""), "405", "Allow: GET\r\n");
  expect(PostOnce("/v3/cluster/member/add", "{}"), "501", "`kvorumctl quorum add-voter`");
  expect(PostOnce("/v3/kv/put", "{}", "Authorization: bad\r\n"), "401",
         R"({"code":16,"message":"etcdserver: invalid auth token",)");
  expect(PostOnce("/v3/watch", "{}", "Authorization: bad\r\n"), "401",
         "{\"error\":{\"code\":16,\"message\":\"etcdserver: invalid auth token\","
         "\"grpc_code\":16,\"http_code\":401}}\n");
  expect(PostOnce("/v3/kv/put", R"({"key":)"), "400", R"({"code":3,"message":"unexpected EOF",)");
  for (const std::string& body : std::vector<std::string>{
           "null", "[1]", "{]", R"({"key":1})", R"({"key":"*"})", R"({"lease":[1]})",
           R"({"lease":1.5})", R"({"lease":9223372036854775808})", R"({"lease":" 1"})",
           R"({"prev_kv":"true"})", "{key:'YQ=='}", R"({"lease":"x"})", "{\"\xff\":1}",
           R"({"a":)" + std::string(200, '['), R"({"a":[)" + std::string(200'000, ',')}) {
    expect(PostOnce("/v3/kv/put", body), "400", R"({"code":3,)");
  }
  EXPECT_EQ(service_.messages, 0);
}

TEST_F(JsonGatewayTest, AcceptsBareLineFeedsOnlyInTheHead) {
  const std::string request =
      "POST /v3/kv/put HTTP/1.1\nContent-Length: 15\r\nHost: a\n\n{\"key\":\n\"YQ==\"}";
  TestSocket socket(port());
  socket.Send(request + request);
  for (const char byte : request + "GET /version HTTP/1.0\n\n") {
    socket.Send(std::string(1, byte));
  }
  EXPECT_THAT(socket.ReceiveAll(), ::testing::ContainsRegex("YQ==.*YQ==.*YQ==.*etcdserver"));
}

TEST_F(JsonGatewayTest, RefusesAnOversizedRequestAndKeepsTheConnection) {
  TestSocket socket(port());
  for (const size_t size : {2'900'000, 20'000'000}) {
    socket.Send(Post("/v3/kv/put", R"({"value":")" + std::string(size, 'A') + "\"}"));
    EXPECT_THAT(socket.ReceiveUntil("}"), StartsWith("HTTP/1.1 429 "));
  }
  EXPECT_EQ(service_.messages, 0);
  socket.Send(Post("/v3/kv/put", R"({"value":")" + std::string(2'700'000, 'A') + "\"}"));
  EXPECT_THAT(socket.ReceiveUntil("}}").substr(0, 20), StartsWith("HTTP/1.1 200 "));
}

TEST_F(JsonGatewayTest, AnswersPipelinedRequestsInOrderWhateverThePieces) {
  TestSocket socket(port());
  const std::string requests =
      "GET /version HTTP/1.1\r\ncontent-length: 2\r\n\r\n{}"
      "POST /v3/kv/put HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n" +
      ChunkOf(R"({"key":)") + ChunkOf(R"("YQ=="})") + "0\r\nTrailer: x\r\n\r\n";
  for (const size_t step : {size_t{1}, requests.size()}) {
    for (size_t at = 0; at < requests.size(); at += step) {
      socket.Send(requests.substr(at, step));
    }
    EXPECT_THAT(socket.ReceiveUntil("}"), HasSubstr(R"({"etcdserver":"3.7.0",)"));
    EXPECT_THAT(socket.ReceiveUntil("}}"), EndsWith(kEchoedKey));
  }
}

TEST_F(JsonGatewayTest, AsksForTheBodyOnlyIfTheCallIsAccepted) {
  const std::string head =
      "POST /v3/kv/put HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 14\r\n";
  TestSocket socket(port());
  socket.Send(head + "\r\n");
  EXPECT_EQ(socket.ReceiveUntil("\r\n\r\n"), "HTTP/1.1 100 Continue\r\n\r\n");
  socket.Send(R"({"key":"YQ=="})");
  EXPECT_THAT(socket.ReceiveUntil("}}"), EndsWith(kEchoedKey));
  socket.Send(head + "Authorization: bad\r\n\r\n");
  EXPECT_THAT(socket.ReceiveAll(), StartsWith("HTTP/1.1 401 "));
}

TEST_F(JsonGatewayTest, StreamsInBothDirectionsWithOneChunkForEachMessage) {
  const auto created = [](int id) {
    return ChunkOf(fmt::format("{{\"result\":{{\"watch_id\":\"{}\",\"created\":true}}}}\n", id));
  };
  std::optional<TestSocket> socket(port());
  socket->Send("POST /v3/watch HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n" +
               ChunkOf("{}\n{}{"));
  EXPECT_THAT(socket->ReceiveUntil(created(2)), EndsWith("\r\n\r\n" + created(1) + created(2)));
  socket->Send(ChunkOf("}") + "0\r\n\r\n");
  EXPECT_EQ(socket->ReceiveUntil("\n\r\n"), created(3));
  EXPECT_EQ(service_.cancelled_calls, 0);
  socket.reset();
  EXPECT_TRUE(Eventually([&] { return service_.cancelled_calls == 1; }));
  EXPECT_THAT(PostOnce("/v3/lease/keepalive", R"({"ID":1})"),
              EndsWith(ChunkOf("{\"result\":{}}\n") + "0\r\n\r\n"));
}

TEST_F(JsonGatewayTest, ConvertsAListKeyByKey) {
  Http2Client client(port());
  for (const int limit : {0, 1, 3'000}) {
    const std::string body =
        client.Call("/v3/kv/range", fmt::format(R"({{"limit":{}}})", limit)).body;
    etcdserverpb::RangeResponse response;
    ASSERT_TRUE(google::protobuf::util::JsonStringToMessage(body, &response).ok());
    EXPECT_EQ(response.header().revision(), 7);
    EXPECT_EQ(response.kvs_size(), limit);
    EXPECT_EQ(response.count(), limit);
  }
  const std::string last_chunk = "\r\n0\r\n\r\n";
  EXPECT_TRUE(PostOnce("/v3/kv/range", R"({"limit":3000})").ends_with(last_chunk));
  const std::string broken = Exchange(Post("/v3/kv/range", R"({"key":"YnJlYWs=","limit":3000})"));
  EXPECT_TRUE(broken.starts_with("HTTP/1.1 200 ") && !broken.ends_with(last_chunk));
  EXPECT_TRUE(Exchange("POST /v3/kv/range HTTP/1.0\r\nContent-Length: 14\r\n\r\n{\"limit\":3000}")
                  .ends_with(R"(],"count":"3000"})"));
}

TEST_F(JsonGatewayTest, OnlyReadinessDependsOnALeader) {
  EXPECT_THAT(Get("/health"), EndsWith(R"({"health":"true","reason":""})"));
  EXPECT_THAT(Get("/readyz"), EndsWith("\r\n\r\nok\n"));
  EXPECT_THAT(Get("/readyz?verbose"), HasSubstr("[+]linearizable_read ok\n"));
  service_.has_leader = false;
  for (const char* path : {"/health", "/readyz", "/readyz/linearizable_read"}) {
    EXPECT_THAT(Get(path), StartsWith("HTTP/1.1 503 ")) << path;
  }
  EXPECT_THAT(Get("/health"), HasSubstr(R"({"health":"false","reason":"RAFT NO LEADER"})"));
  for (const char* path : {"/livez", "/livez/serializable_read", "/health?serializable=true",
                           "/readyz?exclude=linearizable_read", "/version"}) {
    EXPECT_THAT(Get(path), StartsWith("HTTP/1.1 200 ")) << path;
  }
  EXPECT_THAT(Get("/readyz/other"), StartsWith("HTTP/1.1 404 "));
}

}  // namespace
}  // namespace kvorum::etcd
