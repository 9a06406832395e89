#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/base/time.h"

// The interface between the HTTP server and an application. It is the same for HTTP/1.1 and HTTP/2,
// and only the loop of the connection may use it.
namespace kvorum::http {

struct Header {
  std::string_view name;
  std::string_view value;
};
using Headers = std::span<const Header>;

using Attachment = std::shared_ptr<const void>;

struct Peer {
  std::string address;          // without the port
  std::string principal = {};   // of the client's certificate; empty if that names nobody
  int32_t port = 0;             // the label of the server's port
  bool has_own_issuer = false;  // the certificate is from that port's own CA
  // The application can attach an object here, which the connection holds until it closes.
  // Connections with the same object share their time for reading, as those of a port otherwise do.
  std::shared_ptr<Attachment> attachment = std::make_shared<Attachment>();
};

// The head of a request. It is valid only during Handler::Open.
class Request {
 public:
  Request(const Peer& peer, bool is_http2) : peer_(peer), is_http2_(is_http2) {}

  const Peer& peer() const { return peer_; }
  bool is_http2() const { return is_http2_; }
  std::string_view method() const { return Find(":method"); }
  // These return the parts of the target before and after its "?". Neither is decoded.
  std::string_view path() const;
  std::string_view query() const;
  // Returns the first value of the header `name`, which must be in lower case, or an empty string.
  std::string_view Find(std::string_view name) const;

  // Sessions use these. The method and the target are the headers ":method" and ":path".
  void Clear();
  void Add(std::string_view name, std::string_view value);
  // Returns the size of the headers as HTTP/2 counts it, with 32 bytes of overhead for each.
  size_t size() const { return text_.size() + 32 * fields_.size(); }

 private:
  struct Field {
    size_t offset = 0;  // in `text_`, where the value follows the name
    size_t name_size = 0;
    size_t value_size = 0;
  };

  const Peer& peer_;
  const bool is_http2_;
  std::string text_;
  std::vector<Field> fields_;
};

// The response to one request. Its functions never call the Exchange before they return. Once the
// response is complete, aborted or cancelled, they do nothing and the Exchange gets no more calls.
class Response {
 public:
  virtual ~Response() = default;

  // Sends a complete response.
  virtual void Send(int status, Headers headers, std::string body) = 0;

  // Starts a response of unknown length.
  virtual void Begin(int status, Headers headers) = 0;
  // Queues `data`, even if the response is not writable. In HTTP/1.1, it becomes one chunk.
  virtual void Write(std::string data) = 0;
  // Completes the response. Only HTTP/2 sends the trailers.
  virtual void End(Headers trailers) = 0;
  // Ends the response in a way that the client recognizes as a failure.
  virtual void Abort() = 0;

  // Returns false while too many bytes are unsent. Exchange::OnWritable follows when they have
  // drained.
  virtual bool IsWritable() = 0;

  // The time limit for the body starts with the head. If the body is a stream of messages, the
  // application stops the limit between messages and restarts it with each.
  virtual void RestartBodyTimer() = 0;
  virtual void StopBodyTimer() = 0;
};

// The application's side of one request. The server destroys it before the Response, and never
// inside a call of either.
class Exchange {
 public:
  virtual ~Exchange() = default;

  virtual void OnBody(std::string_view /*data*/) {}
  virtual void OnEndOfBody() {}
  virtual void OnWritable() {}
  // Called about twice a second.
  virtual void OnTick(TimePoint /*now*/) {}
  // Asks the exchange to finish soon, because the server is stopping.
  virtual void OnShutdown() {}
  // Reports that the client has gone or was cut off before the response was complete.
  virtual void OnCancel() {}
};

class Handler {
 public:
  virtual ~Handler() = default;

  // Called when a connection is new or has received bytes, before the server handles that. It is
  // never inside a call of an Exchange or a Response, and may call Server::Serve.
  virtual void BeforeInput() {}
  // Starts an exchange. It may return null if it has completed `response`.
  virtual std::unique_ptr<Exchange> Open(const Request& request, Response& response) = 0;
};

// Sends `text` as a complete response in plain text.
void SendText(Response& response, int status, std::string text);

}  // namespace kvorum::http
