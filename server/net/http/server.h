#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "server/base/budget.h"
#include "server/base/time.h"
#include "server/config/security_settings.h"
#include "server/net/http/handler.h"
#include "server/net/http/limits.h"
#include "server/security/certificate_folder.h"
#include "server/security/validity.h"

namespace kvorum::http {

class LoopGroup;

// Serves HTTP/1.1 and HTTP/2 on a set of ports, on one or more threads of its own, the loops. They
// are numbered from 0, and each connection stays on one of them.
class Server {
 public:
  using Task = absl::AnyInvocable<void()>;

  // The limit of an evicting server while half of the process's descriptors are in use, because
  // storage needs the rest.
  static constexpr size_t kMaxConnectionsWhenShort = 32;

  struct Options {
    // Such as "etcd". The setting is NAME-listener, and the name also labels the log and budgets.
    std::string name;
    SecuritySettings security;                              // names the owners of certificates
    std::shared_ptr<const CertificateFolder> certificates;  // null for plaintext
    size_t loops = 1;                                       // must be 1 if `evicts`
    size_t max_connections = 10'000;
    std::string max_connections_setting;
    // If true, a new connection at the limit replaces an old one instead of being refused.
    bool evicts = false;
    // If true, Stop closes the main port even while a PortKeeper exists.
    bool releases_port = false;
    BudgetRegistry* budgets = nullptr;  // optional
    Limits limits;
    // Regularly receives the connected clients' certificate that expires first, on loop 0.
    std::function<void(std::optional<Validity>)> on_first_expiry = nullptr;
  };

  // A port on the host of the main port. The default is the main port itself.
  struct Port {
    uint16_t number = 0;
    int32_t label = 0;           // becomes Peer::port
    std::string client_ca = {};  // in PEM; it is trusted on this port, beside the server's CA
    bool requires_certificate = false;
    // If set, the port presents this certificate instead of the server's. It must have an identity.
    std::shared_ptr<const CertificateFolder> certificate = nullptr;

    friend bool operator==(const Port&, const Port&) = default;
  };

  struct Numbers {
    int64_t connections = 0;
    int64_t rejections = 0;  // connections that were refused or cut off, since the start
    int64_t handshake_failures = 0;
    Duration busy_time{};  // the mean CPU time of the loops
    Duration delay{};      // for which the slowest loop has recently kept an event waiting
  };

  // Starts the loops.
  explicit Server(Options options);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Binds the main port, whose connections wait in the kernel until Serve. `address` is host:port,
  // and each loop has a handler, which must live until Stop returns.
  // REQUIRES: no earlier call has succeeded.
  absl::Status Listen(const std::string& address, const std::vector<Handler*>& handlers);
  absl::Status Listen(const std::string& address, Handler& handler) {
    return Listen(address, std::vector{&handler});
  }
  // Accepts connections on exactly these ports, and closes those of the ports that have changed or
  // gone. Every loop must call it, on its own thread. Loop 0 also binds the ports, and gets an
  // error message for each that cannot be bound. REQUIRES: Listen has succeeded.
  std::vector<std::string> Serve(const std::vector<Port>& ports, size_t loop = 0);
  // Returns the port that Listen bound.
  uint16_t port() const;
  // Closes the ports, gives open requests Limits::shutdown to finish, cancels the rest, and ends
  // the loops. Tasks that have not run by then are dropped. Idempotent; not on a loop.
  void Stop();

  // Runs `task` on the loop. Any thread. The loop polls the sockets between a task and those that
  // it posts, so posting is a way to yield.
  void Post(Task task, size_t loop = 0);
  // Runs `task` on the loop after `delay`. Only on that loop.
  void RunAfter(Duration delay, Task task, size_t loop = 0);

  Numbers numbers() const;  // any thread

 private:
  class Loop;  // keeps Asio out of this header
  const std::unique_ptr<LoopGroup> group_;
  std::vector<std::unique_ptr<Loop>> loops_;
  bool is_stopped_ = false;
};

}  // namespace kvorum::http
