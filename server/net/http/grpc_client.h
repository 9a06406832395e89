#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "server/base/time.h"
#include "server/net/host_lookup.h"
#include "server/net/http/shared_loop.h"
#include "server/net/tls_context.h"

namespace kvorum::http {

// Makes unary gRPC calls on a SharedLoop, with one connection for each server. It connects when a
// call needs that, and never repeats a call. It tries a host's addresses kNextAddressDelay apart,
// and uses the first from which HTTP/2's settings arrive. Thread-safe.
class GrpcClient {
 public:
  // A host is resolved before each connection and after each timeout, but not more often than
  // this. If it has lost the address of its connection, that connection is replaced.
  static constexpr Duration kLookupInterval = std::chrono::milliseconds(500);
  // A connection waits this long for a lookup, and then uses the previous addresses, so that an
  // unresponsive name server cannot cut off a server.
  static constexpr Duration kLookupWait = std::chrono::milliseconds(100);
  // Without previous addresses, the calls fail after this time.
  static constexpr Duration kFirstLookupWait = std::chrono::milliseconds(300);
  // A connection on which calls have only timed out or been UNAVAILABLE for this long is replaced,
  // and its address is tried last.
  static constexpr Duration kStaleAfter = std::chrono::seconds(5);
  // After accepted connections that end without a response, calls fail for a time that doubles
  // within these bounds, because a refusing server or proxy must not get a connection for every
  // call.
  static constexpr Duration kMinPause = std::chrono::milliseconds(20);
  static constexpr Duration kMaxPause = std::chrono::milliseconds(200);
  // Above this number, the server that was called least recently is forgotten.
  static constexpr size_t kMaxServers = 256;

  struct Options {
    net::TlsContext::Options tls = {};  // its folder is null for plaintext
    // Returns why a server is refused, or an empty string. It runs before any request is sent, with
    // the loop's lock. `chain` has the leaf first.
    std::function<std::string(const std::string& host, const std::vector<tls::Certificate>& chain)>
        check_server = nullptr;
    std::string authorization = {};  // the value of that header; may be empty
    bool is_peer = false;            // see Greeting::is_peer
    size_t max_message_bytes = 0;    // of a response
    HostLookup::Resolver resolver = &ResolveHost;
  };

  struct Result {
    // The status is UNAVAILABLE if the connection has failed, DEADLINE_EXCEEDED after the timeout,
    // and OUT_OF_RANGE if a proxy has refused the request for its size.
    absl::StatusOr<std::string> response;
    std::shared_ptr<const std::string> certificate;  // the server's, in PEM; null without TLS
    SocketAddresses addresses;                       // of the server; set only with an error
    bool was_started = true;  // false if the call has only waited for a connection
  };
  // Runs once on the loop's thread, without its lock.
  using Done = absl::AnyInvocable<void(Result)>;

  GrpcClient(SharedLoop& loop, Options options);
  ~GrpcClient();
  GrpcClient(const GrpcClient&) = delete;
  GrpcClient& operator=(const GrpcClient&) = delete;

  // Starts a call, whose request leaves with the loop's next Flush. Returns its number, or 0 if the
  // client has stopped, in which case `done` is dropped. `path` must outlive the call.
  uint64_t Call(const std::string& host, uint16_t port, std::string_view path, std::string request,
                Duration timeout, Done done);
  // Abandons a call and drops its `done`, unless the call has ended.
  void Cancel(uint64_t call);

  // Resolves the host again, because the wrong server has answered.
  void Resolve(const std::string& host, uint16_t port);
  // Closes the connection because of `problem`, such as an expired certificate, and fails calls for
  // kMaxPause.
  void Disconnect(const std::string& host, uint16_t port, const std::string& problem);

  // Fails the open calls with CANCELLED, and waits for their `done`. Idempotent; not on the loop.
  void Stop();

 private:
  class Impl;
  const std::shared_ptr<Impl> impl_;  // shared with timers
};

}  // namespace kvorum::http
