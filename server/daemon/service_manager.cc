#include "server/daemon/service_manager.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <string_view>

namespace kvorum {
namespace {

constexpr char kSocketVariable[] = "NOTIFY_SOCKET";
constexpr char kAbstract = '@';  // stands for the leading NUL of an abstract socket name

// Each timeout extension covers this many intervals, so it is renewed well before it expires.
constexpr int kGrantedIntervals = 4;

std::string_view SocketName() {
  const char* const name = std::getenv(kSocketVariable);
  return name == nullptr ? std::string_view() : std::string_view(name);
}

}  // namespace

void TellServiceManager(const std::string& state) {
  const std::string_view name = SocketName();
  sockaddr_un address{};
  if (name.size() < 2 || name.size() >= sizeof(address.sun_path)) {
    return;
  }
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, name.data(), name.size());
  if (name.front() == kAbstract) {
    address.sun_path[0] = '\0';
  }
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) {
    return;
  }
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
  ::sendto(fd, state.data(), state.size(), MSG_NOSIGNAL, reinterpret_cast<sockaddr*>(&address),
           size);
  ::close(fd);
}

LongStart::LongStart(std::chrono::milliseconds interval) : interval_(interval) {
  if (!SocketName().empty()) {
    thread_ = std::thread([this] { Run(); });
  }
}

LongStart::~LongStart() {
  if (thread_.joinable()) {
    {
      MutexLock lock(mutex_);
      is_over_ = true;
    }
    ended_.NotifyOne();
    thread_.join();
  }
}

void LongStart::Run() {
  const std::chrono::microseconds granted = kGrantedIntervals * interval_;
  MutexLock lock(mutex_);
  while (!is_over_) {
    TellServiceManager(fmt::format("EXTEND_TIMEOUT_USEC={}", granted.count()));
    const auto next = std::chrono::steady_clock::now() + interval_;
    while (!is_over_ && ended_.WaitUntil(mutex_, next)) {
    }
  }
}

}  // namespace kvorum
