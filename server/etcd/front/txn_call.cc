#include <optional>
#include <string>
#include <utility>

#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/etcd/front/request_form.h"
#include "server/etcd/front/txn_response.h"
#include "server/metadata/tenants/tenant_writes.h"

namespace kvorum::etcd {
namespace {

// Put and DeleteRange are a transaction of one operation. One that can only read is decided on this
// member, by the same code as on the leader.
class TxnCall final : public FrontCall {
 public:
  using FrontCall::FrontCall;

  void Step(int64_t& budget) override {
    if (has_ended()) {
      return;
    }
    if (read_.has_value()) {
      Decide(budget);
    }
    if (response_.has_value()) {
      Respond(*response_, budget);
    }
  }

 private:
  absl::Status Handle(std::string_view message) override {
    if (method() == Method::kPut) {
      KVORUM_RETURN_IF_ERROR(Parse(message, *txn_.add_success()->mutable_request_put()));
    } else if (method() == Method::kDeleteRange) {
      KVORUM_RETURN_IF_ERROR(Parse(message, *txn_.add_success()->mutable_request_delete_range()));
    } else {
      KVORUM_RETURN_IF_ERROR(CheckTxnSize(message));
      KVORUM_RETURN_IF_ERROR(Parse(message, txn_));
    }
    const FrontConfig& config = context().member.config;
    KVORUM_RETURN_IF_ERROR(CheckForm(txn_, config.max_txn_operations));
    writes_ = !OnlyReads(txn_);
    if (!writes_) {
      if (IsSerializable(txn_)) {
        BeginRead();
      } else {
        WhenCurrent([this] { BeginRead(); });
      }
      return absl::OkStatus();
    }
    if (message.size() > config.max_request_bytes) {
      return ToStatus(Error::kRequestTooLarge);
    }
    v1::TenantWrite write;
    MoveInto(txn_, *write.mutable_transaction());
    return Write(std::move(write), [this](const v1::TenantOutcome& outcome) {
      response_.emplace(txn_, outcome);
      Schedule();
    });
  }

  void BeginRead() {
    MoveInto(txn_, read_.emplace());
    Schedule();
  }

  void Decide(int64_t& budget) {
    tenants::WriteDecision decision = tenants::DecideTransaction(tenant(), *read_, {});
    read_.reset();
    budget -= decision.work;
    if (decision.error == v1::TENANT_ERROR_NONE) {
      response_.emplace(txn_, std::move(decision.outcome));
    } else {
      Finish(ToStatus(decision.error));
    }
  }

  // After a write, an error must not suggest that nothing was executed.
  void Respond(TxnResponse& response, int64_t& budget) {
    if (!response.CanRead(keyspace())) {
      Finish(ToStatus(Error::kTimeout));
      return;
    }
    const bool is_complete = response.Step(keyspace(), budget);
    if (response.bytes() >= kChargedBytes && !Charge({1, response.bytes()}).ok()) {
      Finish(ToStatus(writes_ ? Error::kTimeout : Error::kTooManyRequests));
      return;
    }
    if (!is_complete) {
      Schedule();
      return;
    }
    std::string message;
    context().member.AppendHeader(grant().tenant, response.revision(), message);
    if (method() == Method::kTxn) {
      response.AppendTxn(message);
    } else {
      response.AppendOnlyOperation(message);
    }
    response_.reset();
    budget -= static_cast<int64_t>(message.size()) / Scheduler::kBytesPerUnit;
    Reply(std::move(message));
  }

  static constexpr size_t kChargedBytes = size_t{4} << 20;  // a smaller response is never refused

  etcdserverpb::TxnRequest txn_;
  bool writes_ = false;
  std::optional<v1::TenantTransaction> read_;  // waits for its turn to be decided
  std::optional<TxnResponse> response_;
};

}  // namespace

std::shared_ptr<FrontCall> MakeTxnCall(FrontCall::Start start) {
  return std::make_shared<TxnCall>(std::move(start));
}

}  // namespace kvorum::etcd
