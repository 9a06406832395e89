#include "server/kafka/client/log_dirs.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <fstream>
#include <future>

#include "server/base/errors.h"
#include "server/kafka/client/client_config.h"
#include "server/kafka/wire/cluster_messages.h"

namespace kvorum::kafka {
namespace {

using testing::HasSubstr;

constexpr const char* kPlainLogin =
    "sasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain."
    "PlainLoginModule "
    "required username=u password=\"se cret\";\n";

// A broker whose registration names a socket of this test.
class MockBrokerTest : public testing::Test {
 protected:
  void SetUp() override {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof(address);
    ASSERT_TRUE(::bind(listener_, generic, size) == 0 && ::listen(listener_, 1) == 0 &&
                ::getsockname(listener_, generic, &size) == 0);
    v1::Endpoint& endpoint = broker_.endpoints.emplace_back();
    endpoint.set_name("MOCK");
    endpoint.set_host("127.0.0.1");
    endpoint.set_port(ntohs(address.sin_port));
  }
  void TearDown() override { ::close(listener_); }

  BrokerSizes Read(const SizeSource& source) const {
    return ReadBrokerSizes(*MetadataImage::Empty(), broker_, source, false);
  }

  // Answers the first bytes of one connection, and returns all bytes that it has received.
  std::future<std::string> Serve(const std::string& answer) const {
    return std::async(std::launch::async, [this, answer] {
      const int connection = ::accept(listener_, nullptr, nullptr);
      std::string received;
      std::array<char, 4096> buffer{};
      for (ssize_t size = 0; (size = ::read(connection, buffer.data(), buffer.size())) > 0;) {
        if (received.empty()) {
          ::send(connection, answer.data(), answer.size(), MSG_NOSIGNAL);
        }
        received.append(buffer.data(), static_cast<size_t>(size));
      }
      ::close(connection);
      return received;
    });
  }

  BrokerSizes ReadAnswer(const DescribeLogDirsResponse& response, int16_t version) const {
    ApiVersionsResponse versions;
    versions.apis = {{DescribeLogDirsRequest::kApi.key, 1, version}};
    std::string frames;
    for (const std::string& body :
         {EncodeResponse<ApiVersionsRequest>(1, 0, versions).ToString(),
          EncodeResponse<DescribeLogDirsRequest>(2, version, response).ToString()}) {
      frames += Encode(static_cast<int32_t>(body.size()), {}) + body;
    }
    const auto served = Serve(frames);
    return Read({});
  }

  const int listener_ = ::socket(AF_INET, SOCK_STREAM, 0);
  Broker broker_;
};

TEST_F(MockBrokerTest, CountsAVolumeOnceAndSkipsFailedDirectories) {
  DescribeLogDirsResponse response;
  response.directories = {{0, "a", {}, 1000, 400},
                          {0, "b", {}, 1000, 400},
                          {56, "c", {}, -1, -1},
                          {0, "d", {}, 2000, 1900}};
  const BrokerSizes sizes = ReadAnswer(response, /*version=*/4);
  EXPECT_EQ(sizes.problem, "");
  EXPECT_EQ(sizes.size_bytes, 3000);
  EXPECT_EQ(sizes.RoomForNextLog(0.8, 0), 200);
}

TEST_F(MockBrokerTest, CountsEqualEmptyDisksButNoCordonedOne) {
  DescribeLogDirsResponse response;
  response.directories = {
      {0, "a", {}, 1000, 950}, {0, "b", {}, 1000, 950}, {0, "c", {}, 1000, 10, true}};
  const BrokerSizes sizes = ReadAnswer(response, /*version=*/5);
  EXPECT_EQ(sizes.capacity, 2000);
  EXPECT_EQ(sizes.Room(0.8, 10), 1500);
}

TEST_F(MockBrokerTest, TheNextLogGoesToTheDirectoryWithTheFewest) {
  DescribeLogDirsResponse response;
  response.directories = {{0, "a", {{"t", {{0, 400}, {1, 390}}}}, 1000, 210},
                          {0, "b", {}, 1000, 1000}};
  const BrokerSizes sizes = ReadAnswer(response, /*version=*/4);
  EXPECT_EQ(sizes.RoomForNextLog(0.8, /*moves=*/1), 800);
  EXPECT_EQ(sizes.RoomForNextLog(0.8, /*moves=*/2), 10);
}

TEST_F(MockBrokerTest, BoundsTheResponse) {
  const auto served = Serve("\x7f\xff\xff\xff");
  EXPECT_THAT(Read({}).problem, HasSubstr("exceeds 16 MiB"));
}

TEST_F(MockBrokerTest, TriesOnlyPlaintextListenersWithoutAConfig) {
  broker_.endpoints[0].set_security_protocol(1);
  EXPECT_THAT(Read({}).problem, HasSubstr("kafka-client-config"));
  pollfd waiting{.fd = listener_, .events = POLLIN, .revents = 0};
  EXPECT_EQ(::poll(&waiting, 1, 0), 0);
}

TEST_F(MockBrokerTest, ARegistrationCannotDowngradeTheProtocol) {
  const std::string path = testing::TempDir() + "client-" + std::to_string(::getpid());
  std::ofstream(path) << "security.protocol=SASL_SSL\n" << kPlainLogin;
  broker_.endpoints[0].set_security_protocol(2);
  auto served = Serve("this is not TLS");
  EXPECT_NE(Read({.listener = "mock", .config_file = path}).problem, "");
  const std::string received = served.get();
  EXPECT_THAT(received, testing::StartsWith("\x16\x03"));
  EXPECT_THAT(received, testing::Not(HasSubstr("se cret")));
  ::unlink(path.c_str());
}

TEST(ClientConfigTest, SendsPlainOnlyToAVerifiedHost) {
  const std::string login = kPlainLogin;
  const std::string path = ::testing::TempDir() + "client-" + std::to_string(::getpid());
  const auto read = [&path](const std::string& text) {
    std::ofstream(path) << text;
    auto config = ReadClientConfig(path);
    ::unlink(path.c_str());
    return config;
  };
  const tls::Credentials config = read("security.protocol=sasl_ssl\n" + login).value();
  EXPECT_EQ(config.login, (tls::Login{"u", "se cret", "PLAIN"}));
  for (const char* weak :
       {"security.protocol=SASL_PLAINTEXT\n",
        "security.protocol=SASL_SSL\nssl.endpoint.identification.algorithm=\n"}) {
    EXPECT_THAT(MessageOf(read(weak + login).status()), HasSubstr("PLAIN needs"));
  }
}

}  // namespace
}  // namespace kvorum::kafka
