#include "server/etcd/front/inner_call.h"

#include <utility>

namespace kvorum::etcd {

std::shared_ptr<InnerCall> InnerCall::Start(Context& context, const Grant& grant, Method method,
                                            const google::protobuf::MessageLite& request,
                                            Receiver receiver) {
  auto inner = std::make_shared<InnerCall>(context.host, std::move(receiver));
  if (const absl::Status status = context.access.Check(grant, /*writes=*/false); !status.ok()) {
    inner->Finish(status);
  } else if (const std::shared_ptr<Call> call = context.open({.method = method}, grant, *inner)) {
    inner->self_ = inner;
    inner->call_ = call;
    call->OnMessage(request.SerializeAsString());
  }
  return inner;
}

void InnerCall::Cancel() {
  const std::shared_ptr<InnerCall> self = std::exchange(self_, nullptr);
  receiver_ = nullptr;
  if (const std::shared_ptr<Call> call = std::exchange(call_, nullptr)) {
    call->OnCancel();
  }
}

void InnerCall::SendPart(std::string part) {
  parts_ += part;
  if (parts_.size() == expected_) {
    Deliver(std::exchange(parts_, {}));
  }
}

void InnerCall::Finish(const absl::Status& status) {
  if (!status.ok()) {
    Deliver(status);
  }
  call_.reset();
  const std::shared_ptr<InnerCall> self = std::exchange(self_, nullptr);
}

void InnerCall::Deliver(absl::StatusOr<std::string> result) {
  host_.Post([self = shared_from_this(), result = std::move(result)] {
    if (const Receiver receiver = self->receiver_) {
      receiver(result);
    }
  });
}

}  // namespace kvorum::etcd
