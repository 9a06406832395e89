#include "server/observability/http_endpoint.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <future>
#include <list>

#include "server/config/listeners.h"
#include "server/net/http/client.h"
#include "server/net/listening_sockets.h"

namespace kvorum {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

HttpEndpoint::Pages TestPages() {
  return {
      {"/livez", [](const auto&) { return HttpEndpoint::Answer{.body = "ok\n"}; }},
      {"/readyz", [](const auto&) { return HttpEndpoint::Answer{.status = 503, .body = "no\n"}; }},
      {"/large",
       [](const auto&) { return HttpEndpoint::Answer{.body = std::string(4 << 20, 'x')}; }}};
}

// A connection to 127.0.0.1:port.
class Client {
 public:
  explicit Client(uint16_t port) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(fd_, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  }
  ~Client() { ::close(fd_); }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  void Send(const std::string& text) {
    EXPECT_EQ(::send(fd_, text.data(), text.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(text.size()));
  }
  void EndWriting() { ::shutdown(fd_, SHUT_WR); }
  // Everything until the server closes.
  std::string ReadAll() {
    std::string text;
    char bytes[65536];
    for (ssize_t n = ::recv(fd_, bytes, sizeof(bytes), 0); n > 0;
         n = ::recv(fd_, bytes, sizeof(bytes), 0)) {
      text.append(bytes, static_cast<size_t>(n));
    }
    return text;
  }
  bool IsClosedByServer() const {
    char byte = 0;
    return ::recv(fd_, &byte, 1, MSG_DONTWAIT | MSG_PEEK) == 0;
  }

 private:
  const int fd_;
};

std::string Loopback(uint16_t port) { return "127.0.0.1:" + std::to_string(port); }

TEST(HttpEndpointTest, ServesPagesByPath) {
  const uint16_t port = ReservePort();
  const auto endpoint = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  Client live(port);
  live.Send("GET /livez HTTP/1.1\r\nHost: x\r\n\r\n");
  const std::string answer = live.ReadAll();
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(answer, HasSubstr("Content-Length: 3\r\n"));
  EXPECT_THAT(answer, EndsWith("\r\n\r\nok\n"));
  Client ready(port);
  ready.Send("GET /readyz HTTP/1.1\r\n\r\n");
  EXPECT_THAT(ready.ReadAll(), StartsWith("HTTP/1.1 503 "));
}

TEST(HttpEndpointTest, TakesARequestInPieces) {
  const uint16_t port = ReservePort();
  const auto endpoint = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  Client client(port);
  for (const char c : std::string("GET /livez HTTP/1.1\r\n\r\n")) {
    client.Send(std::string(1, c));
  }
  EXPECT_THAT(client.ReadAll(), EndsWith("ok\n"));
}

TEST(HttpEndpointTest, SendsAnAnswerLargerThanTheSocketTakesAtOnce) {
  const uint16_t port = ReservePort();
  const auto endpoint = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  Client client(port);
  client.Send("GET /large HTTP/1.1\r\n\r\n");
  client.EndWriting();  // as nc does
  EXPECT_GT(client.ReadAll().size(), size_t{4 << 20});
}

TEST(HttpEndpointTest, RefusesARequestThatIsTooLarge) {
  const uint16_t port = ReservePort();
  const auto endpoint = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  Client client(port);
  client.Send("GET /" + std::string(2 * http::Limits().head_bytes, 'x'));
  EXPECT_THAT(client.ReadAll(), StartsWith("HTTP/1.1 431 "));
}

TEST(HttpEndpointTest, IdleConnectionsDoNotBlockOthersNorTheEnd) {
  const uint16_t port = ReservePort();
  auto endpoint = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  Client idle(port);
  Client client(port);
  client.Send("GET /livez HTTP/1.1\r\n\r\n");
  EXPECT_THAT(client.ReadAll(), EndsWith("ok\n"));
  endpoint->reset();
  EXPECT_EQ(idle.ReadAll(), "");
}

TEST(HttpEndpointTest, APageThatTakesLongHoldsUpNoOther) {
  std::promise<void> release;
  HttpEndpoint::Pages pages = TestPages();
  pages["/slow"] = [released = release.get_future().share()](const auto&) {
    released.wait();
    return HttpEndpoint::Answer{.body = "at last\n"};
  };
  const uint16_t port = ReservePort();
  const auto endpoint = HttpEndpoint::Start(Loopback(port), pages);
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  Client slow(port);
  slow.Send("GET /slow HTTP/1.1\r\n\r\n");
  Client live(port);
  live.Send("GET /livez HTTP/1.1\r\n\r\n");
  EXPECT_THAT(live.ReadAll(), EndsWith("ok\n"));
  release.set_value();
  EXPECT_THAT(slow.ReadAll(), EndsWith("at last\n"));
}

// Sets the soft limit on descriptors for one test.
class DescriptorLimit {
 public:
  explicit DescriptorLimit(rlim_t count) {
    ::getrlimit(RLIMIT_NOFILE, &before_);
    const rlimit limit{count, before_.rlim_max};
    EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &limit), 0);
  }
  ~DescriptorLimit() { ::setrlimit(RLIMIT_NOFILE, &before_); }
  DescriptorLimit(const DescriptorLimit&) = delete;
  DescriptorLimit& operator=(const DescriptorLimit&) = delete;

 private:
  rlimit before_{};
};

std::string Get(uint16_t port, const std::string& path) {
  Client client(port);
  client.Send("GET " + path + " HTTP/1.1\r\n\r\n");
  return client.ReadAll();
}

TEST(HttpEndpointTest, AProbeDoesNotWaitForIdleConnectionsToExpire) {
  const DescriptorLimit limit(4096);
  const uint16_t port = ReservePort();
  const auto endpoint = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  std::list<Client> idle;
  while (idle.size() < 500) {
    idle.emplace_back(port);
  }
  EXPECT_THAT(Get(port, "/livez"), EndsWith("ok\n"));
  EXPECT_FALSE(idle.front().IsClosedByServer());

  while (idle.size() < 1100) {
    idle.emplace_back(port);
  }
  EXPECT_THAT(Get(port, "/livez"), EndsWith("ok\n"));
  EXPECT_TRUE(idle.front().IsClosedByServer());
  EXPECT_FALSE(idle.back().IsClosedByServer());
}

TEST(HttpEndpointTest, IdleConnectionsLeaveDescriptorsForTheRestOfTheProcess) {
  // With both ends of every connection in this process, 300 connections exceed the limit.
  const DescriptorLimit limit(512);
  const uint16_t port = ReservePort();
  const auto endpoint = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  std::list<Client> idle;
  while (idle.size() < 300) {
    idle.emplace_back(port);
  }
  EXPECT_THAT(Get(port, "/livez"), EndsWith("ok\n"));
  EXPECT_TRUE(idle.front().IsClosedByServer());
  EXPECT_FALSE(idle.back().IsClosedByServer());
}

TEST(HttpEndpointTest, ReleasesIdleConnectionsOnceDescriptorsAreShort) {
  const DescriptorLimit roomy(4096);
  const uint16_t port = ReservePort();
  const auto endpoint = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  std::list<Client> idle;
  while (idle.size() < 100) {
    idle.emplace_back(port);
  }
  EXPECT_THAT(Get(port, "/livez"), EndsWith("ok\n"));
  EXPECT_FALSE(idle.front().IsClosedByServer());

  const DescriptorLimit tight(300);
  EXPECT_THAT(Get(port, "/livez"), EndsWith("ok\n"));
  idle.remove_if([](const Client& client) { return client.IsClosedByServer(); });
  EXPECT_LE(idle.size(), http::Server::kMaxConnectionsWhenShort);
}

TEST(HttpEndpointTest, ProbesAreServedWhileEveryConnectionWaitsForASlowPage) {
  const DescriptorLimit limit(4096);
  std::promise<void> release;
  HttpEndpoint::Pages pages = TestPages();
  pages["/metrics"] = pages["/slow"] = [released = release.get_future().share()](const auto&) {
    released.wait();
    return HttpEndpoint::Answer{.body = "at last\n"};
  };
  const uint16_t port = ReservePort();
  const auto endpoint = HttpEndpoint::Start(Loopback(port), pages);
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  std::list<Client> slow;
  for (int i = 0; i < 1100; ++i) {
    slow.emplace_back(port).Send(i % 2 == 0 ? "GET /metrics HTTP/1.1\r\n\r\n"
                                            : "GET /slow HTTP/1.1\r\n\r\n");
  }
  EXPECT_THAT(Get(port, "/livez?verbose"), EndsWith("ok\n"));
  EXPECT_THAT(Get(port, "/readyz"), EndsWith("no\n"));
  release.set_value();
  EXPECT_THAT(slow.back().ReadAll(), StartsWith("HTTP/1.1 "));
}

TEST(HttpEndpointTest, TakenPortIsAnErrorThatNamesIt) {
  const uint16_t port = ReservePort();
  const auto first = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_TRUE(first.ok()) << first.status();
  const auto second = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_FALSE(second.ok());
  EXPECT_THAT(std::string(second.status().message()), HasSubstr(std::to_string(port)));
}

TEST(HttpEndpointTest, AnswersOnlyWhatItUnderstands) {
  const uint16_t port = ReservePort();
  const auto endpoint = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  const auto respond = [port](const std::string& head) {
    Client client(port);
    client.Send(head + "\r\n\r\n");
    return client.ReadAll();
  };
  EXPECT_THAT(respond("HEAD /livez HTTP/1.1"), EndsWith("\r\n\r\n"));
  EXPECT_THAT(respond("GET /other HTTP/1.1"), StartsWith("HTTP/1.1 404 "));
  EXPECT_THAT(respond("POST /livez HTTP/1.1"), StartsWith("HTTP/1.1 405 "));
  for (const std::string head : {"", " ", "GET", "GET /livez", "\r\n", "PRI * HTTP/2.0"}) {
    EXPECT_THAT(respond(head), StartsWith("HTTP/1.1 400 ")) << head;
  }
}

TEST(HttpEndpointTest, APageGetsItsHostAndQueryAndSetsHeaders) {
  static constexpr http::Header kMore[] = {{"Cache-Control", "no-store"}};
  const auto echo = [](const HttpEndpoint::Request& request) {
    return HttpEndpoint::Answer{
        .body = std::string(request.host) + " " + std::string(request.query), .headers = kMore};
  };
  const uint16_t port = ReservePort();
  const auto endpoint = HttpEndpoint::Start(Loopback(port), {{"/echo", echo}});
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  Client client(port);
  client.Send("GET /echo?a=b HTTP/1.1\r\nhost:  c:1 \r\n\r\n");
  const std::string answer = client.ReadAll();
  EXPECT_THAT(answer, HasSubstr("\r\nCache-Control: no-store\r\n"));
  EXPECT_THAT(answer, EndsWith("\r\n\r\nc:1 a=b"));
}

TEST(HttpEndpointTest, TheClientReturnsTheResponseOrWhyThereIsNone) {
  const uint16_t port = ReservePort();
  const auto get = [port](Duration limit) {
    return http::Get("127.0.0.1", port, "/readyz", limit);
  };
  EXPECT_THAT(get(std::chrono::seconds(60)).status().ToString(), HasSubstr("refused"));
  {
    const auto silent = ListeningSockets::Open("silent", Loopback(port));
    ASSERT_TRUE(silent.ok()) << silent.status();
    EXPECT_THAT(get(std::chrono::milliseconds(50)).status().ToString(), HasSubstr("timed out"));
  }
  const auto endpoint = HttpEndpoint::Start(Loopback(port), TestPages());
  ASSERT_TRUE(endpoint.ok()) << endpoint.status();
  const absl::StatusOr<http::Reply> reply = get(std::chrono::seconds(60));
  ASSERT_TRUE(reply.ok()) << reply.status();
  EXPECT_EQ(reply->status, 503U);
  EXPECT_EQ(reply->body, "no\n");
}

}  // namespace
}  // namespace kvorum
