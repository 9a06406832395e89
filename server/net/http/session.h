#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "server/base/time.h"
#include "server/net/http/handler.h"
#include "server/net/http/limits.h"

namespace kvorum::http {

// The protocol state of one connection. It does no I/O and reads no clock. Its destructor cancels
// the open exchanges.
class Session {
 public:
  // It must outlive the session.
  struct Context {
    Handler& handler;
    Limits limits;
    Peer peer;
    // Asks the owner to call Produce soon, but not inside this call.
    std::function<void()> on_output;
  };

  virtual ~Session() = default;

  // Consumes bytes from the client. The owner calls Produce soon afterwards.
  virtual void Receive(std::string_view bytes) = 0;
  // Appends bytes for the client to `out`, and stops once that has about kMaxUnsentBytes. The
  // owner calls it again when it has sent those. It also resumes the exchanges that have drained.
  virtual void Produce(std::string& out) = 0;
  // Enforces the time limits.
  virtual void Tick(TimePoint now) = 0;
  // Accepts no more requests, and asks the open exchanges to finish.
  virtual void Shutdown() = 0;

  // Returns false while the owner should not read from the client.
  virtual bool wants_input() const = 0;
  // Returns false while the session waits for the head of a request.
  virtual bool has_request() const { return true; }
  // Returns true once the owner should close the connection after sending what it has.
  virtual bool is_done() const = 0;
  // Returns the memory that waits for the client to read.
  virtual size_t unsent_bytes() const = 0;
  // Returns what the client did wrong, if that ended the session.
  const std::string& problem() const { return problem_; }

 protected:
  void set_problem(std::string problem) { problem_ = std::move(problem); }

 private:
  std::string problem_;
};

std::unique_ptr<Session> NewHttp1Session(const Session::Context& context);
std::unique_ptr<Session> NewHttp2Session(const Session::Context& context);

// Returns a session for the protocol that starts with `first_bytes`, which it does not consume.
// Returns null if they are too few to tell.
std::unique_ptr<Session> NewSession(const Session::Context& context, std::string_view first_bytes);

// Returns a sentence such as "the request head took more than 10 s".
std::string TookTooLong(std::string_view what, Duration limit);

}  // namespace kvorum::http
