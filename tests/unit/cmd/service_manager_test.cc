#include "server/daemon/service_manager.h"

#include <gtest/gtest.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstring>

namespace kvorum {
namespace {

// A service manager's socket. $NOTIFY_SOCKET names it for the lifetime of this object.
class Manager {
 public:
  explicit Manager(const std::string& name) : fd_(::socket(AF_UNIX, SOCK_DGRAM, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path, name.data(), name.size());
    const bool is_abstract = name.front() == '@';
    address.sun_path[0] = is_abstract ? '\0' : name.front();
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&address), size), 0) << std::strerror(errno);
    const timeval patience{.tv_sec = 10, .tv_usec = 0};
    ::setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    ::setenv("NOTIFY_SOCKET", name.c_str(), 1);
    path_ = is_abstract ? "" : name;
  }
  ~Manager() {
    ::unsetenv("NOTIFY_SOCKET");
    ::close(fd_);
    ::unlink(path_.c_str());
  }
  Manager(const Manager&) = delete;
  Manager& operator=(const Manager&) = delete;

  // Returns the next notification, or an empty string on timeout.
  std::string Hear() const {
    char text[256] = {};
    const ssize_t size = ::recv(fd_, text, sizeof(text), 0);
    return size < 0 ? "" : std::string(text, static_cast<size_t>(size));
  }

 private:
  int fd_;
  std::string path_;
};

TEST(ServiceManagerTest, HearsOfItOnBothKindsOfSockets) {
  const std::string name = "kvorum-notify-" + std::to_string(::getpid());
  for (const std::string& socket : {"@" + name, ::testing::TempDir() + name}) {
    const Manager manager(socket);
    TellServiceManager("READY=1");
    EXPECT_EQ(manager.Hear(), "READY=1") << socket;
  }
}

TEST(ServiceManagerTest, IsAskedForMoreTimeAgainAndAgainDuringALongStart) {
  const Manager manager("@kvorum-long-start-" + std::to_string(::getpid()));
  const LongStart start(std::chrono::milliseconds(1));
  EXPECT_EQ(manager.Hear(), "EXTEND_TIMEOUT_USEC=4000");
  EXPECT_EQ(manager.Hear(), "EXTEND_TIMEOUT_USEC=4000");
}

TEST(ServiceManagerTest, SendsNothingIfTheSocketIsUnsetOrTooLong) {
  const std::string name = "@kvorum-unset-" + std::to_string(::getpid());
  const Manager manager(name);
  ::unsetenv("NOTIFY_SOCKET");
  TellServiceManager("STATUS=unset");
  const LongStart start;
  ::setenv("NOTIFY_SOCKET", (name + std::string(200, 'x')).c_str(), 1);
  TellServiceManager("STATUS=too long");
  ::setenv("NOTIFY_SOCKET", name.c_str(), 1);
  TellServiceManager("READY=1");
  EXPECT_EQ(manager.Hear(), "READY=1");
}

}  // namespace
}  // namespace kvorum
