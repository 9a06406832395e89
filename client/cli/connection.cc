#include "client/cli/connection.h"

#include <fcntl.h>
#include <grpc/support/log.h>
#include <grpcpp/grpcpp.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <future>
#include <thread>
#include <utility>

#include "client/common/text/address_text.h"

namespace kvorum::client::cli {
namespace {

constexpr std::chrono::milliseconds kTimeLimit{1000};
constexpr int kConnectLimitMs = 500;

// Returns a socket connected to `address`, or -1 with errno set.
int ConnectTo(const addrinfo& address) {
  const int fd =
      ::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, /*protocol=*/0);
  if (fd < 0) {
    return -1;
  }
  int error = ::connect(fd, address.ai_addr, address.ai_addrlen) == 0 ? 0 : errno;
  if (error == EINPROGRESS) {
    pollfd writable{.fd = fd, .events = POLLOUT, .revents = 0};
    socklen_t size = sizeof(error);
    if (::poll(&writable, 1, kConnectLimitMs) <= 0) {
      error = ETIMEDOUT;
    } else if (::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) {
      error = errno;
    }
  }
  if (error == 0) {
    return fd;
  }
  ::close(fd);
  errno = error;
  return -1;
}

std::string ReasonOf(int error) {
  switch (error) {
    case ECONNREFUSED:
      return "refused";
    case EHOSTUNREACH:
    case ENETUNREACH:
      return "no route";
    default:
      return "timed out";
  }
}

}  // namespace

void SilenceGrpcLog() {
  if (std::getenv("GRPC_VERBOSITY") == nullptr && std::getenv("GRPC_TRACE") == nullptr) {
#if GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR < 65
    gpr_set_log_function([](gpr_log_func_args*) {});
#else
    ::setenv("GRPC_VERBOSITY", "NONE", /*overwrite=*/0);  // newer versions have no log hook
#endif
  }
}

Connection::Connection(const std::string& endpoint) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const AddressParts parts = SplitHostPort(endpoint);
  const std::string host(parts.host);
  const std::string port(parts.port.value_or(""));
  if (::getaddrinfo(host.c_str(), port.c_str(), &hints, &found) != 0) {
    why_ = "name unknown";
    return;
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> list(found, &::freeaddrinfo);
  for (const addrinfo* address = found; address != nullptr && fd_ < 0; address = address->ai_next) {
    fd_ = ConnectTo(*address);
    why_ = fd_ < 0 ? ReasonOf(errno) : "";
  }
}

std::shared_ptr<const Connection> ConnectInTime(const std::string& endpoint) {
  // The thread is detached, so that an unresponsive DNS server cannot block the command.
  std::packaged_task<std::shared_ptr<const Connection>()> task(
      [endpoint] { return std::make_shared<const Connection>(endpoint); });
  std::future<std::shared_ptr<const Connection>> connection = task.get_future();
  std::thread(std::move(task)).detach();
  return connection.wait_for(kTimeLimit) == std::future_status::ready ? connection.get() : nullptr;
}

std::string ConnectReason(const std::string& endpoint) {
  const std::shared_ptr<const Connection> connection = ConnectInTime(endpoint);
  if (connection == nullptr) {
    return "timed out";
  }
  return connection->fd() >= 0 ? kHangs : connection->why();
}

Connection::~Connection() {
  if (fd_ >= 0) {
    ::close(fd_);
  }
}

}  // namespace kvorum::client::cli
