#include "server/net/connect_probe.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <future>
#include <utility>

namespace kvorum::rpc {
namespace {

// A TCP port of 127.0.0.1 that is bound, and listened on if asked for.
class Port {
 public:
  explicit Port(bool listening) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&address), size), 0);
    EXPECT_EQ(::getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    number_ = ntohs(address.sin_port);
    if (listening) {
      EXPECT_EQ(::listen(fd_, 8), 0);
    }
  }
  ~Port() { ::close(fd_); }
  Port(const Port&) = delete;
  Port& operator=(const Port&) = delete;

  uint16_t number() const { return number_; }

 private:
  const int fd_;
  uint16_t number_ = 0;
};

ProbeResult ProbeOnce(ConnectProbe& probe, SocketAddresses addresses) {
  std::promise<ProbeResult> result;
  probe.Probe(std::move(addresses), [&](ProbeResult r) { result.set_value(r); });
  return result.get_future().get();
}

SocketAddress Loopback(const Port& port) { return *ParseNumeric("127.0.0.1", port.number()); }

TEST(ConnectProbeTest, TellsWhetherSomebodyListens) {
  ConnectProbe probe;
  const Port listening(true);
  const Port bound(false);
  EXPECT_EQ(ProbeOnce(probe, {Loopback(listening)}), ProbeResult::kConnected);
  EXPECT_EQ(ProbeOnce(probe, {Loopback(bound)}), ProbeResult::kRefused);
}

TEST(ConnectProbeTest, OneAddressThatListensIsEnough) {
  ConnectProbe probe;
  const Port listening(true);
  const Port bound(false);
  EXPECT_EQ(ProbeOnce(probe, {Loopback(bound), Loopback(listening)}), ProbeResult::kConnected);
}

TEST(ConnectProbeTest, NobodyToAskIsSilent) {
  ConnectProbe probe;
  EXPECT_EQ(ProbeOnce(probe, {}), ProbeResult::kSilent);
}

TEST(ConnectProbeTest, SilentHostHoldsUpNoOther) {
  ConnectProbe probe;
  const Port bound(false);
  std::promise<bool> silent_is_known;
  bool is_silent_known = false;  // on the probe's thread
  probe.Probe({}, [&](ProbeResult) {
    is_silent_known = true;
    silent_is_known.set_value(true);
  });
  std::promise<std::pair<ProbeResult, bool>> refused;
  probe.Probe({Loopback(bound)}, [&](ProbeResult r) { refused.set_value({r, is_silent_known}); });
  EXPECT_EQ(refused.get_future().get(), std::pair(ProbeResult::kRefused, false));
  silent_is_known.get_future().wait();
}

TEST(ConnectProbeTest, StoppedProbeStillAnswers) {
  ConnectProbe probe;
  probe.Stop();
  const Port listening(true);
  EXPECT_EQ(ProbeOnce(probe, {Loopback(listening)}), ProbeResult::kSilent);
}

}  // namespace
}  // namespace kvorum::rpc
