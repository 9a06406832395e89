#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "server/net/http/session.h"

namespace kvorum::http {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

constexpr std::string_view kGoPayload = "\x02\x04\x10\x10\x09\x0e\x07\x07";

std::string Ping(std::string_view payload, bool is_answer = false) {
  return std::string("\0\0\x08\x06", 4) + (is_answer ? '\1' : '\0') + std::string(4, '\0') +
         std::string(payload);
}

class BandwidthPingTest : public ::testing::Test, private Handler {
 protected:
  BandwidthPingTest() { Exchange({"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0", 33}); }

  // Returns the server's reply to `bytes`.
  std::string Exchange(std::string_view bytes) {
    std::string out;
    session_->Receive(bytes);
    session_->Produce(out);
    return out;
  }

  // Sends "GET /", and returns a response with a body of `size` bytes.
  std::string Get(size_t size) {
    body_size_ = size;
    stream_ += 2;
    return Exchange(std::string("\0\0\x03\x01\x05\0\0\0", 8) + static_cast<char>(stream_) +
                    "\x82\x86\x84");
  }

  void Tick() { session_->Tick(TimePoint()); }

 private:
  std::unique_ptr<http::Exchange> Open(const Request& /*request*/, Response& response) override {
    response.Send(200, {}, std::string(body_size_, 'x'));
    return nullptr;
  }

  const Session::Context context_{.handler = *this, .on_output = [] {}};
  const std::unique_ptr<Session> session_ = NewHttp2Session(context_);
  size_t body_size_ = 0;
  int stream_ = -1;
};

TEST_F(BandwidthPingTest, IsAnsweredAtTheNextTickBetweenSmallResponses) {
  EXPECT_EQ(Exchange(Ping(kGoPayload)), "");
  EXPECT_THAT(Get(100), Not(HasSubstr(kGoPayload)));
  Tick();
  EXPECT_EQ(Exchange(""), Ping(kGoPayload, true));
  Tick();
  EXPECT_EQ(Exchange(""), "");
}

TEST_F(BandwidthPingTest, IsAnsweredBeforeALargeResponseAndAtOnceDuringIt) {
  EXPECT_EQ(Exchange(Ping(kGoPayload)), "");
  EXPECT_THAT(Get(1 << 20), StartsWith(Ping(kGoPayload, true)));
  for (int round = 0; round < 3; ++round) {
    EXPECT_EQ(Exchange(Ping(kGoPayload)), Ping(kGoPayload, true));
  }
}

TEST_F(BandwidthPingTest, OtherPingsAreAnsweredAtOnceAndInOrder) {
  EXPECT_EQ(Exchange(Ping("keepaliv")), Ping("keepaliv", true));
  EXPECT_EQ(Exchange(Ping(kGoPayload) + Ping("keepaliv")),
            Ping(kGoPayload, true) + Ping("keepaliv", true));
}

}  // namespace
}  // namespace kvorum::http
