// Tests both sides of a connection with more queued frames than nghttp2 1.71 allows by default.

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "server/net/http/grpc_client_session.h"
#include "server/net/http/grpc_framing.h"

namespace kvorum::http {
namespace {

class HoldingHandler final : public Handler {
 public:
  std::unique_ptr<Exchange> Open(const Request& /*request*/, Response& response) override {
    held.push_back(&response);
    return std::make_unique<Exchange>();
  }

  std::vector<Response*> held;
};

// Passes everything that `from` has to send.
void Carry(Session& from, Session& to) {
  for (std::string bytes; from.Produce(bytes), !bytes.empty(); bytes.clear()) {
    to.Receive(bytes);
  }
}

TEST(QueuedFramesTest, ASessionReadsWhileThousandsAreUnsent) {
  constexpr int kCalls = 6'000;
  HoldingHandler handler;
  const Session::Context context{.handler = handler, .on_output = [] {}};
  const std::unique_ptr<Session> server = NewHttp2Session(context);
  int answered = 0;
  const auto client = GrpcClientSession::Create(
      {.authority = "peer:7401",
       .on_output = [] {},
       .on_response =
           [&](uint64_t /*call*/, const absl::StatusOr<std::string>& response) {
             answered += response.ok() ? 1 : 0;
           }});
  for (int call = 0; call < kCalls; ++call) {
    client->Start(call, "/a/b", "");
  }
  Carry(*server, *client);
  ASSERT_EQ(client->problem(), "");
  Carry(*client, *server);
  for (Response* response : handler.held) {
    SendGrpcMessage(*response, "");
  }
  client->Start(kCalls, "/a/b", "");
  Carry(*client, *server);
  ASSERT_EQ(server->problem(), "");
  Carry(*server, *client);
  EXPECT_EQ(answered, kCalls);
}

}  // namespace
}  // namespace kvorum::http
