#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/metadata/tenants/memory_use.h"

namespace kvorum::etcd {
namespace {

// Keeps the requests until the image is current. Then it is refused, or relays to the real call.
class DeferredCall final : public FrontCall, private CallSink {
 public:
  DeferredCall(CallHead head, Start start) : FrontCall(std::move(start)), head_(std::move(head)) {}

  void Begin() {
    WhenCurrent([this] { Decide(); });
  }

  void OnMessageStart(size_t size) override {
    if (const std::shared_ptr<Call> inner = inner_) {
      inner->OnMessageStart(size);
    } else {
      announced_ = size;
      FrontCall::OnMessageStart(bytes_ + size);
    }
  }

  void OnHalfClose() override {
    is_half_closed_ = true;
    if (const std::shared_ptr<Call> inner = inner_) {
      inner->OnHalfClose();
    }
  }

  void OnWritable() override {
    if (const std::shared_ptr<Call> inner = inner_) {
      inner->OnWritable();
    }
  }

 private:
  absl::Status Handle(std::string_view message) override {
    if (const std::shared_ptr<Call> inner = inner_) {
      inner->OnMessage(message);
      return absl::OkStatus();
    }
    announced_ = 0;
    bytes_ += message.size() + tenants::kMemoryOfQueuedMessage;
    messages_.emplace_back(message);
    KVORUM_RETURN_IF_ERROR(Charge({1, bytes_}));
    if (is_refused_) {
      Decide();
    }
    return absl::OkStatus();
  }

  void OnEnded() override {
    if (const std::shared_ptr<Call> inner = std::exchange(inner_, nullptr)) {
      inner->OnCancel();
    }
  }

  void Decide() {
    absl::StatusOr<Grant> admitted = context().access.Admit(head_, /*is_current=*/true);
    if (!admitted.ok()) {
      Refuse(admitted.status());
      return;
    }
    // From here on, the real call is charged and reviewed.
    Detach();
    inner_ = context().open(head_, *std::move(admitted), *this);
    for (const std::string& message : std::exchange(messages_, {})) {
      if (!has_ended()) {
        OnMessageStart(message.size());
      }
      if (!has_ended()) {
        OnMessage(message);
      }
    }
    if (!has_ended() && announced_ > 0) {
      OnMessageStart(announced_);
    }
    if (!has_ended() && is_half_closed_) {
      OnHalfClose();
    }
  }

  // As in etcd, a stream of watches stays open, and each creation is cancelled. Only that makes
  // jetcd log in again.
  void Refuse(const absl::Status& status) {
    if (IsDenial(status)) {
      LogRefusal();
    }
    if (method() != Method::kWatch || !IsDenial(status) || !sink().IsWritable()) {
      Finish(status);
      return;
    }
    is_refused_ = true;
    bytes_ = 0;
    SetDeadline(std::chrono::minutes(1));
    etcdserverpb::WatchResponse response;
    const tenants::Tenant* owner = context().access.OwnerOfPort(head_.port);
    *response.mutable_header() = context().member.MakeHeader(
        owner == nullptr ? kNoTenant : owner->id(), tenants::kNoRevision);
    response.set_watch_id(-1);
    response.set_created(true);
    response.set_canceled(true);
    response.set_cancel_reason(CancelReasonOf(status));
    for (const std::string& message : std::exchange(messages_, {})) {
      if (etcdserverpb::WatchRequest request;
          Parse(message, request).ok() && request.has_create_request()) {
        sink().Send(response.SerializeAsString());
      }
    }
  }

  // A token's name counts only if it exists, because the log limits its lines for each principal.
  void LogRefusal() const {
    const Access& access = context().access;
    const std::string claimed = ClaimedPrincipalOf(head_.token);
    const tenants::Tenant* found = access.TenantOfName(head_.port, claimed);
    const bool is_known = found != nullptr && found->FindBinding(claimed) != nullptr;
    access.LogDenial(grant(), method(),
                     is_known                  ? claimed
                     : head_.principal.empty() ? std::string(tenants::kAnonymous)
                                               : head_.principal);
  }

  // CallSink, for the real call.
  void Send(std::string message) override { sink().Send(std::move(message)); }
  void BeginMessage(size_t size) override { sink().BeginMessage(size); }
  void SendPart(std::string part) override { sink().SendPart(std::move(part)); }
  bool IsWritable() const override { return sink().IsWritable(); }
  void Finish(const absl::Status& status) override {
    inner_.reset();
    FrontCall::Finish(status);
  }

  const CallHead head_;
  std::vector<std::string> messages_;
  size_t bytes_ = 0;
  size_t announced_ = 0;  // the size of a request that has not arrived in full
  bool is_half_closed_ = false;
  bool is_refused_ = false;  // each further request is decided at once
  std::shared_ptr<Call> inner_;
};

}  // namespace

std::shared_ptr<FrontCall> MakeDeferredCall(FrontCall::Start start) {
  CallHead head = start.head;
  const auto call = std::make_shared<DeferredCall>(std::move(head), std::move(start));
  call->Begin();
  return call;
}

}  // namespace kvorum::etcd
