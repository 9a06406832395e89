#include "server/net/host_lookup.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>

#include <algorithm>
#include <cstring>
#include <future>
#include <system_error>
#include <thread>
#include <utility>

namespace kvorum {
namespace {

SocketAddress CopyOf(const void* address, size_t size) {
  SocketAddress out;
  std::memcpy(&out.storage, address, size);
  out.size = static_cast<socklen_t>(size);
  return out;
}

}  // namespace

bool SocketAddress::operator==(const SocketAddress& other) const {
  return size == other.size && std::memcmp(&storage, &other.storage, size) == 0;
}

SocketAddresses AlternateFamilies(SocketAddresses addresses) {
  for (auto at = addresses.begin(); at != addresses.end(); ++at) {
    const auto other = std::find_if(at, addresses.end(), [&](const SocketAddress& address) {
      return address.storage.ss_family != at->storage.ss_family;
    });
    if (other != addresses.end()) {
      std::rotate(at + 1, other, other + 1);
    }
  }
  return addresses;
}

bool AreSame(const SocketAddresses& left, const SocketAddresses& right) {
  return std::ranges::is_permutation(left, right);
}

std::optional<SocketAddress> ParseNumeric(const std::string& host, uint16_t port) {
  sockaddr_in v4{};
  v4.sin_family = AF_INET;
  v4.sin_port = htons(port);
  if (::inet_pton(AF_INET, host.c_str(), &v4.sin_addr) == 1) {
    return CopyOf(&v4, sizeof(v4));
  }
  sockaddr_in6 v6{};
  v6.sin6_family = AF_INET6;
  v6.sin6_port = htons(port);
  if (::inet_pton(AF_INET6, host.c_str(), &v6.sin6_addr) == 1) {
    return CopyOf(&v6, sizeof(v6));
  }
  return std::nullopt;
}

SocketAddresses ResolveHost(const std::string& host, uint16_t port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  addrinfo* list = nullptr;
  if (::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &list) != 0) {
    return {};
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(list, &::freeaddrinfo);
  SocketAddresses found;
  for (const addrinfo* entry = list; entry != nullptr; entry = entry->ai_next) {
    found.push_back(CopyOf(entry->ai_addr, entry->ai_addrlen));
  }
  return AlternateFamilies(std::move(found));
}

struct HostLookup::State {
  Resolver resolver;
  Mutex mutex;  // held while a `done` runs
  bool stopping GUARDED_BY(mutex) = false;
};

HostLookup::HostLookup(Resolver resolver) : state_(std::make_shared<State>()) {
  state_->resolver = std::move(resolver);
}

HostLookup::~HostLookup() { Stop(); }

bool HostLookup::Start(std::string host, uint16_t port, Done done) {
  try {
    std::thread([state = state_, host = std::move(host), port, done = std::move(done)] {
      pthread_setname_np(pthread_self(), "kv-names");
      SocketAddresses found = state->resolver(host, port);
      MutexLock lock(state->mutex);
      if (!state->stopping) {
        done(std::move(found));
      }
    }).detach();
    return true;
  } catch (const std::system_error&) {
    return false;
  }
}

void HostLookup::Stop() {
  MutexLock lock(state_->mutex);
  state_->stopping = true;
}

SocketAddresses ResolveWithin(const std::string& host, uint16_t port, Duration limit) {
  if (const std::optional<SocketAddress> numeric = ParseNumeric(host, port)) {
    return {*numeric};
  }
  std::promise<SocketAddresses> promise;
  std::future<SocketAddresses> found = promise.get_future();
  HostLookup lookup;  // destroyed before the promise
  const bool is_started = lookup.Start(
      host, port, [&](SocketAddresses addresses) { promise.set_value(std::move(addresses)); });
  return is_started && found.wait_for(limit) == std::future_status::ready ? found.get()
                                                                          : SocketAddresses();
}

}  // namespace kvorum
