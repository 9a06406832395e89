#include "tests/sim/tenants/sim_etcd_call.h"

#include <utility>

#include "server/base/check.h"
#include "tests/sim/sim_process.h"
#include "tests/sim/tenants/sim_etcd_loop.h"

namespace kvorum::sim {

void SimEtcdCall::Open(std::function<void()> on_ended) {
  on_ended_ = std::move(on_ended);
  loop().BeforeInput();
  start_ = checker().Begin(setup_.tenant);
  call_ = loop().Open({.method = method_,
                       .token = "",
                       .principal = PrincipalOfTenant(start_.tenant->name()),
                       .address = "client",
                       .requires_leader = random().OneIn(1, 8)},
                      *this);
  if (call_ != nullptr) {
    OnOpened();
  }
}

void SimEtcdCall::Abandon() {
  if (const std::shared_ptr<etcd::Call> call = call_) {
    call->OnCancel();
    Finish(absl::CancelledError("abandoned"));
  }
}

void SimEtcdCall::SendRequest(const google::protobuf::Message& request) {
  const std::string message = request.SerializeAsString();
  if (world().log.printing()) {
    world().log.Line("{} gets a request for {}: {}", process().id(), start_.tenant->name(),
                     request.ShortDebugString());
  }
  if (const std::shared_ptr<etcd::Call> call = call_) {
    call->OnMessageStart(message.size());
  }
  if (const std::shared_ptr<etcd::Call> call = call_) {
    call->OnMessage(message);
  }
}

void SimEtcdCall::HalfClose() {
  if (const std::shared_ptr<etcd::Call> call = call_) {
    call->OnHalfClose();
  }
}

void SimEtcdCall::After(Duration delay, std::function<void()> task) {
  loop().RunAfter(delay, [self = shared_from_this(), task = std::move(task)] {
    self->loop().BeforeInput();  // the task can send a request
    if (!self->has_ended_) {
      task();
    }
  });
}

void SimEtcdCall::Block(Duration length) {
  if (std::exchange(is_writable_, false)) {
    After(length, [this] {
      is_writable_ = true;
      std::shared_ptr<etcd::Call>(call_)->OnWritable();
    });
  }
}

void SimEtcdCall::Send(std::string message) {
  KVORUM_CHECK(!has_ended_, "invariant 40 Bounded: {} answers an etcd call that has ended",
               process().id());
  world().log.Mix(message.size());
  OnResponse(message);
}

void SimEtcdCall::SendPart(std::string part) {
  parts_ += part;
  if (parts_.size() == announced_) {
    Send(std::exchange(parts_, {}));
  }
}

void SimEtcdCall::Finish(const absl::Status& status) {
  KVORUM_CHECK(!std::exchange(has_ended_, true), "invariant 40 Bounded: {} ends an etcd call twice",
               process().id());
  const std::shared_ptr<SimEtcdCall> self = shared_from_this();
  world().log.Mix(static_cast<uint64_t>(status.raw_code()));
  call_.reset();
  OnEnded(status);
  on_ended_();
}

}  // namespace kvorum::sim
