#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/net/host_lookup.h"
#include "server/net/http/session.h"
#include "server/security/tls_context.h"

namespace kvorum::http {

// Begins the problem of a link whose address has not accepted it.
inline constexpr std::string_view kCannotConnect = "cannot connect: ";

// A connection of a SharedLoop. Its functions need the loop's lock.
class Link {
 public:
  virtual ~Link() = default;

  // Makes the next Flush send the session's output.
  virtual void NoteOutput() = 0;
  // Ends the connection. The session is destroyed later, on the loop's thread.
  virtual void Close(std::string problem) = 0;
  virtual bool is_open() const = 0;
};

// Serves connections that one thread reads and any thread writes, so that a response or request
// leaves without waking another thread. One lock guards all their sessions. It suits the few
// connections between controllers, and has none of the budgets and fairness of a Server.
//
// The process must ignore SIGPIPE, because OpenSSL writes without MSG_NOSIGNAL.
class SharedLoop {
 public:
  using Task = absl::AnyInvocable<void()>;
  // Calls `run`, which runs the several deferred tasks of one event.
  using BatchRunner = std::function<void(absl::FunctionRef<void()> run)>;

  // Both run on the loop's thread, with the lock.
  struct LinkCallbacks {
    // Called once the connection is established, unless the link was closed before. `tls` is null
    // for plaintext. An error closes the link.
    std::function<absl::StatusOr<std::unique_ptr<Session>>(Link& link, const SSL* tls)> on_ready;
    // Called once, after the session is destroyed. `problem` is empty after a normal end.
    std::function<void(Link& link, const std::string& problem)> on_closed;
  };

  // Starts the thread.
  explicit SharedLoop(const std::string& thread_name, BatchRunner run_batch = nullptr);
  // REQUIRES: all links have been closed.
  ~SharedLoop();
  SharedLoop(const SharedLoop&) = delete;
  SharedLoop& operator=(const SharedLoop&) = delete;

  // Sends the output that was noted, as far as the sockets take it. The loop sends the rest. Any
  // thread, without the lock.
  void Flush();
  // Returns once the loop has run the deferred tasks and closed the links that precede this call.
  // Not on the loop, and without the lock.
  void Drain();

  Mutex& mutex();

  // The functions below need the lock. A link is valid until its on_closed returns.

  // Takes ownership of an accepted socket. `tls` is null for plaintext.
  Link& Adopt(int fd, SslHandle tls, LinkCallbacks callbacks);
  Link& Connect(const SocketAddress& address, SslHandle tls, LinkCallbacks callbacks);
  // Runs `task` soon on the loop's thread, without the lock, and flushes afterwards.
  void Defer(Task task);
  // Runs `task` on the loop's thread, with the lock.
  void RunAt(TimePoint time, Task task);

 private:
  class Impl;  // keeps Asio out of this header
  class SocketLink;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace kvorum::http
