#include <memory>
#include <optional>
#include <tuple>
#include <utility>

#include "server/base/background_free.h"
#include "server/base/status_macros.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/etcd/front/request_form.h"
#include "server/etcd/front/scan_call.h"
#include "server/etcd/front/txn_response.h"

namespace kvorum::etcd {
namespace {

std::string_view FirstKeyOf(const etcdserverpb::TxnRequest& txn) {
  if (!txn.compare().empty()) {
    return txn.compare(0).key();
  }
  if (txn.success().empty()) {
    return {};
  }
  const etcdserverpb::RequestOp& first = txn.success(0);
  if (first.has_request_put()) {
    return first.request_put().key();
  }
  return first.has_request_range() ? first.request_range().key()
                                   : first.request_delete_range().key();
}

// Put and DeleteRange are a transaction of one operation. One that can only read is decided on this
// member, by the same code as on the leader.
class TxnCall final : public ScanCall {
 public:
  using ScanCall::ScanCall;

  // Thousands of calls can end in one turn, as when their connection closes or they time out.
  ~TxnCall() override {
    constexpr size_t kMaxItemsFreedHere = 32;
    if (items_ > kMaxItemsFreedHere) {
      DiscardInBackground(std::tuple(std::move(txn_), std::move(read_), std::move(outcome_)));
    }
  }

 private:
  // A comparison or an operation takes this once it is parsed, and translated for the leader.
  static constexpr size_t kBytesPerItem = 400;

  absl::Status Handle(std::string_view message) override {
    if (method() == Method::kPut) {
      KVORUM_RETURN_IF_ERROR(Parse(message, *txn_.add_success()->mutable_request_put()));
    } else if (method() == Method::kDeleteRange) {
      KVORUM_RETURN_IF_ERROR(Parse(message, *txn_.add_success()->mutable_request_delete_range()));
    } else {
      KVORUM_ASSIGN_OR_RETURN(items_, CheckTxnSize(message));
      KVORUM_RETURN_IF_ERROR(Charge({1, message.size() + items_ * kBytesPerItem}));
      KVORUM_RETURN_IF_ERROR(Parse(message, txn_));
    }
    NoteKey(FirstKeyOf(txn_));
    const FrontConfig& config = context().member.config;
    KVORUM_RETURN_IF_ERROR(CheckForm(txn_, config.max_txn_operations));
    if (OnlyReads(txn_)) {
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
    if (user().binding->only_roles()) {
      *write.mutable_reads() = ReadsOf(txn_);
    }
    MoveInto(txn_, *write.mutable_transaction());
    return Write(std::move(write), [this](const v1::TenantOutcome& outcome) {
      outcome_ = outcome;
      BeginResponse();
    });
  }

  void BeginRead() {
    const absl::Status permitted = CheckRead([this](const tenants::KeySet& keys) {
      return keys.has_all_keys() || tenants::CoversReads(keys, ReadsOf(txn_));
    });
    if (!permitted.ok()) {
      Finish(permitted);
      return;
    }
    MoveInto(txn_, read_.emplace());
    BeginResponse();
  }

  absl::StatusOr<std::unique_ptr<Scan>> MakeScan(int64_t& budget) override {
    if (read_.has_value()) {
      tenants::WriteDecision decision = tenants::DecideTransaction(tenant(), *read_, {});
      budget -= decision.work;
      KVORUM_RETURN_IF_ERROR(ToStatus(decision.error));
      outcome_ = std::move(decision.outcome);
    }
    auto scan = std::make_unique<TxnResponse>(txn_, outcome_, method() != Method::kTxn);
    context().member.AppendHeader(grant().tenant, tenants::Revision(outcome_.revision()),
                                  scan->response.text());
    if (!read_.has_value()) {
      // After a write, an error must not suggest that nothing was executed.
      scan->error_if_too_large = Error::kTimeout;
    }
    return scan;
  }

  etcdserverpb::TxnRequest txn_;
  size_t items_ = 0;
  std::optional<v1::TenantTransaction> read_;  // set if the transaction can only read
  v1::TenantOutcome outcome_;
};

}  // namespace

std::shared_ptr<FrontCall> MakeTxnCall(FrontCall::Start start) {
  return std::make_shared<TxnCall>(std::move(start));
}

}  // namespace kvorum::etcd
