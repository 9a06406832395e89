#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <optional>
#include <string>

#include "server/etcd/listener/server.h"
#include "tests/support/eventually.h"
#include "tests/unit/etcd/gateway/clients.h"
#include "tests/unit/etcd/gateway/test_service.h"

namespace kvorum::etcd {

using kvorum::testing::Eventually;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

inline constexpr char kPutPath[] = "/etcdserverpb.KV/Put";
inline constexpr char kRangePath[] = "/etcdserverpb.KV/Range";
inline constexpr char kWatchPath[] = "/etcdserverpb.Watch/Watch";
inline constexpr char kClose[] = "Connection: close\r\n";
// A time limit that a test waits for. The other limits stay long.
inline constexpr Duration kShortLimit = std::chrono::milliseconds(100);

inline std::string PutOf(const std::string& key, const std::string& value = "") {
  etcdserverpb::PutRequest request;
  request.set_key(key);
  request.set_value(value);
  return request.SerializeAsString();
}

inline std::string RangeOf(const std::string& key, int64_t limit) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  request.set_limit(limit);
  return request.SerializeAsString();
}

inline std::string WatchOf(const std::string& key) {
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key(key);
  return request.SerializeAsString();
}

// Returns "CODE: MESSAGE".
inline std::string StatusOf(Http2Client::Stream& stream) {
  return stream.headers["grpc-status"] + ": " + stream.headers["grpc-message"];
}

// Returns the value that TestService sent back for a Put.
inline std::string EchoOf(Http2Client::Stream& stream) {
  etcdserverpb::PutResponse response;
  EXPECT_EQ(StatusOf(stream), "0: ");
  EXPECT_TRUE(stream.body.size() >= 5 && response.ParseFromString(stream.body.substr(5)));
  return response.prev_kv().value();
}

class GatewayFixture : public ::testing::Test {
 protected:
  GatewayFixture() {
    std::signal(SIGPIPE, SIG_IGN);  // for the clients' TLS
    options_.limits.tick = std::chrono::milliseconds(10);
  }
  ~GatewayFixture() override {
    server_.reset();
    EXPECT_EQ(service_.open_calls, 0);
  }

  // Starts the server with `options_`, unless it runs already.
  uint16_t port() {
    if (!server_.has_value()) {
      EXPECT_TRUE(server_.emplace(options_).Listen("127.0.0.1:0", {&service_}).ok());
      server_->Post([server = &*server_] { server->Serve({Server::Port()}); });
    }
    return server_->port();
  }

  // Sends `request` on a new connection, and returns everything until the server closes that.
  std::string Exchange(const std::string& request) {
    TestSocket socket(port());
    socket.Send(request);
    return socket.ReceiveAll();
  }
  std::string PostOnce(const std::string& path, const std::string& body,
                       const std::string& headers = "") {
    return Exchange(Post(path, body, headers + kClose));
  }
  std::string Get(const std::string& path) {
    return Exchange("GET " + path + " HTTP/1.1\r\n" + kClose + "\r\n");
  }

  void ExpectOthersAreServed() {
    Http2Client other(port());
    EXPECT_EQ(EchoOf(other.Call(kPutPath, Framed(PutOf("k", "other")))), "other");
    EXPECT_THAT(Get("/health"), StartsWith("HTTP/1.1 200 "));
  }
  bool HasNoConnections() {
    return Eventually([this] { return server_->numbers().connections == 0; });
  }

  Server::Options options_;
  TestService service_;
  std::optional<Server> server_;
};

}  // namespace kvorum::etcd
