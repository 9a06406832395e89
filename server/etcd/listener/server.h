#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/etcd/api/call.h"
#include "server/net/http/server.h"

namespace kvorum::etcd {

// Owns the etcd loops and the ports, and passes each call to the Service of its connection's loop.
// Life: construct, which starts the loops; Listen; Serve; Stop; destroy the Services; destroy.
class Server {
 public:
  using Task = http::Server::Task;
  using Numbers = http::Server::Numbers;
  using Port = http::Server::Port;

  struct Options {
    SecuritySettings security;                              // names the owners of certificates
    std::shared_ptr<const CertificateFolder> certificates;  // null for plaintext
    size_t loops = 1;
    size_t max_connections = 20'000;
    size_t max_request_bytes = size_t{3} << 19;
    BudgetRegistry* budgets = nullptr;  // optional
    http::Limits limits;
    // Regularly receives the connected clients' certificate that expires first, on loop 0.
    std::function<void(std::optional<Validity>)> on_first_expiry = nullptr;
  };

  explicit Server(const Options& options);

  // Binds the main port. `address` is host:port, and each loop has a service, which must live until
  // Stop returns. REQUIRES: no earlier call has succeeded.
  absl::Status Listen(const std::string& address, const std::vector<Service*>& services);
  // See http::Server::Serve. Only on that loop.
  std::vector<std::string> Serve(const std::vector<Port>& ports, size_t loop = 0) {
    return http_.Serve(ports, loop);
  }
  uint16_t port() const { return http_.port(); }
  // Closes the ports, ends streams and waits for locks with UNAVAILABLE, and gives the other calls
  // Limits::shutdown to finish. When it returns, every call has ended and the loops have stopped,
  // so later tasks never run. Idempotent; not on a loop.
  void Stop() { http_.Stop(); }

  // Runs `task` on the loop. Any thread. The loop polls the sockets between a task and those that
  // it posts, so posting is a way to yield.
  void Post(Task task, size_t loop = 0) { http_.Post(std::move(task), loop); }
  // Runs `task` on the loop after `delay`. Only on that loop.
  void RunAfter(Duration delay, Task task, size_t loop = 0) {
    http_.RunAfter(delay, std::move(task), loop);
  }

  Numbers numbers() const { return http_.numbers(); }  // any thread

 private:
  const size_t max_request_bytes_;
  std::vector<std::unique_ptr<http::Handler>> gateways_;
  http::Server http_;  // last, because its loops use the gateways
};

}  // namespace kvorum::etcd
