#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/etcd/api/call.h"
#include "server/etcd/gateway/routes.h"
#include "server/net/http/handler.h"

namespace kvorum::etcd {

// Connects an HTTP exchange to a Call. A subclass encodes the messages and the status.
class CallExchange : public http::Exchange, public CallSink {
 public:
  ~CallExchange() override { OnCancel(); }

  // Takes the result of Service::Open. The call is released once its response has been sent.
  void Start(std::shared_ptr<Call> call);

  void OnEndOfBody() final;
  void OnWritable() final;
  void OnShutdown() final;
  void OnCancel() final;

  bool IsWritable() const final { return response_.IsWritable(); }
  void Finish(const absl::Status& status) final;

 protected:
  CallExchange(const Route& route, http::Response& response, size_t max_message_bytes)
      : route_(route), response_(response), max_message_bytes_(max_message_bytes) {}

  // Completes the response.
  virtual void WriteStatus(const absl::Status& status) = 0;
  // Called if the body ends while wants_requests(). It may deliver a request or fail the call.
  virtual void EndRequests() = 0;

  const Route& route() const { return route_; }
  http::Response& response() const { return response_; }
  size_t max_message_bytes() const { return max_message_bytes_; }
  // Returns false once the call has ended, or has received its only request.
  bool wants_requests() const { return !has_ended_ && (route_.streams_requests || !has_request_); }

  // Starts the time limit for a message on a request stream.
  void NoteFirstByte();
  // Fails the call and returns false if a serialized request cannot have `size` bytes.
  bool CheckSize(size_t size);
  // Announces that the next request takes at least `size` bytes. Returns false if the call ended.
  bool Reserve(size_t size);
  void Deliver(std::string_view message);
  // Cancels the call, and completes the response with `status`.
  void Fail(const absl::Status& status);
  // Does the same from inside a function of the sink, which must not call the Call. The call is
  // cancelled when this object is destroyed, unless it finishes first.
  void Abandon(const absl::Status& status) { WriteStatus(status); }

 private:
  const Route& route_;
  http::Response& response_;
  const size_t max_message_bytes_;
  std::shared_ptr<Call> call_;
  size_t reserved_bytes_ = 0;
  bool has_reserved_ = false;
  bool has_request_ = false;
  bool has_ended_ = false;
};

}  // namespace kvorum::etcd
