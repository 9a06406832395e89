#include "server/rpc/transport/tls_connections.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

// Returns the address and port of a gRPC peer name. It omits an IPv6 zone, which gRPC and the C
// library spell differently.
std::string SourceOf(std::string_view peer) {
  const std::string address = AddressOf(peer);
  return address.substr(0, address.find('%'))
      .append(peer.substr(std::min(peer.rfind(':'), peer.size())));
}

ino_t InodeOf(int fd) {
  struct stat info{};
  return ::fstat(fd, &info) == 0 && S_ISSOCK(info.st_mode) ? info.st_ino : 0;
}

}  // namespace

TlsConnections::TlsConnections(std::string_view listener,
                               std::shared_ptr<const CertificateFolder> folder)
    : listener_(listener), peers_(std::move(folder), tls::Role::kClient) {}

void TlsConnections::Add(int fd) {
  Connection added{.fd = fd, .inode = InodeOf(fd), .source = SourceOf(PeerUriOf(fd)), .peers = {}};
  MutexLock lock(mutex_);
  Connection& entry = by_fd_[fd];
  const auto [begin, end] = by_source_.equal_range(entry.source);
  if (const auto old = std::find_if(begin, end, [fd](const auto& one) { return one.second == fd; });
      old != end) {
    by_source_.erase(old);
  }
  entry = std::move(added);
  by_source_.emplace(entry.source, fd);
}

std::string TlsConnections::Admit(std::string_view leaf_pem, std::string_view issuers_pem) {
  std::string fault = peers_.Admit(leaf_pem, issuers_pem, std::chrono::system_clock::now());
  if (!fault.empty()) {
    ++refused_handshakes_;
    Report("refused a connection, because " + fault);
  }
  return fault;
}

absl::Status TlsConnections::CheckCall(const Evidence& caller) {
  if (caller.certificate.empty()) {
    return absl::OkStatus();
  }
  const tls::Time now = std::chrono::system_clock::now();
  const std::shared_ptr<PeerChain> peer = peers_.Find(caller.certificate, now);
  const std::string fault = peer->FindFault(now);
  const std::string source = SourceOf(caller.connection);
  std::vector<Connection> invalid;
  {
    MutexLock lock(mutex_);
    for (auto [at, end] = by_source_.equal_range(source); at != end; ++at) {
      Connection& connection = by_fd_[at->second];
      if (std::find(connection.peers.begin(), connection.peers.end(), peer) ==
          connection.peers.end()) {
        connection.peers.push_back(peer);
      }
      if (!fault.empty()) {
        invalid.push_back(connection);
      }
    }
  }
  for (const Connection& connection : invalid) {
    Close(connection, fault);
  }
  return fault.empty() ? absl::OkStatus() : MakeError(ErrorReason::UNACCEPTABLE_CERTIFICATE, fault);
}

void TlsConnections::CloseInvalid(tls::Time now) {
  // Verify without the lock, which every call needs.
  std::vector<Connection> connections;
  {
    MutexLock lock(mutex_);
    connections.reserve(by_fd_.size());
    for (const auto& [fd, connection] : by_fd_) {
      connections.push_back(connection);
    }
  }
  for (const Connection& connection : connections) {
    for (const std::shared_ptr<PeerChain>& peer : connection.peers) {
      if (InodeOf(connection.fd) != connection.inode) {
        break;  // already closed
      }
      if (const std::string fault = peer->FindFault(now); !fault.empty()) {
        Close(connection, fault);
      }
    }
  }
}

void TlsConnections::Close(const Connection& connection, const std::string& fault) {
  // gRPC can close the descriptor at any time. A duplicate stays the same socket between the check
  // and the shutdown. If no descriptor is free, the next check tries again.
  const int duplicate = ::fcntl(connection.fd, F_DUPFD_CLOEXEC, 0);
  if (duplicate < 0) {
    return;
  }
  const bool is_closed =
      InodeOf(duplicate) == connection.inode && ::shutdown(duplicate, SHUT_RDWR) == 0;
  ::close(duplicate);
  if (is_closed) {
    Report(fmt::format("closed the connection from {}, because {}", connection.source, fault));
  }
}

void TlsConnections::Report(const std::string& line) {
  const TimePoint now = ReadClock().now;
  MutexLock lock(mutex_);
  const std::chrono::seconds pause(line == last_report_ ? 60 : 1);
  if (last_report_.empty() || now - reported_at_ >= pause) {
    LogWarning("tls", "{}: {}", listener_, line);
    last_report_ = line;
    reported_at_ = now;
  }
}

}  // namespace kvorum::rpc
