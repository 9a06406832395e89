#pragma once

#include <google/protobuf/message_lite.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/etcd/api/call.h"
#include "server/etcd/front/context.h"

namespace kvorum::etcd {

// A call that the front makes to itself on behalf of a client, with that client's permissions.
class InnerCall final : public CallSink, public std::enable_shared_from_this<InnerCall> {
 public:
  // Gets each response, or the error that ends the call. It runs in a later task.
  using Receiver = std::function<void(const absl::StatusOr<std::string>&)>;

  // The call keeps itself alive until it finishes or is cancelled.
  static std::shared_ptr<InnerCall> Start(Context& context, const Grant& grant, Method method,
                                          const google::protobuf::MessageLite& request,
                                          Receiver receiver);
  InnerCall(Host& host, Receiver receiver) : host_(host), receiver_(std::move(receiver)) {}

  // Nothing is received afterwards.
  void Cancel();

  void Send(std::string message) override { Deliver(std::move(message)); }
  void BeginMessage(size_t size) override { expected_ = size; }
  void SendPart(std::string part) override;
  bool IsWritable() const override { return true; }
  void Finish(const absl::Status& status) override;

 private:
  void Deliver(absl::StatusOr<std::string> result);

  Host& host_;
  Receiver receiver_;
  std::shared_ptr<Call> call_;
  std::shared_ptr<InnerCall> self_;
  std::string parts_;
  size_t expected_ = 0;
};

}  // namespace kvorum::etcd
