#include <memory>
#include <string>
#include <utility>

#include "server/base/background_free.h"
#include "server/base/status_macros.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/etcd/front/request_form.h"
#include "server/etcd/front/scan_call.h"
#include "server/etcd/front/txn_response.h"
#include "server/metadata/tenants/memory_use.h"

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
// member, by the same code as on the leader. One with many items is decoded off the loop.
class TxnCall final : public ScanCall {
 public:
  using ScanCall::ScanCall;

  // Thousands of calls can end in one turn, as when their connection closes or they time out.
  ~TxnCall() override {
    constexpr size_t kMaxItemsFreedHere = 32;
    if (items_ > kMaxItemsFreedHere) {
      DiscardInBackground(std::pair(std::move(request_), std::move(outcome_)));
    }
  }

 private:
  // A request in etcd's form and in the leader's.
  struct Decoded {
    etcdserverpb::TxnRequest txn;  // without the values
    v1::TenantTransaction translated;
    size_t txn_bytes = 0;
  };

  static absl::Status Decode(Method method, std::string_view message, int max_operations,
                             Decoded& out) {
    if (method == Method::kPut) {
      KVORUM_RETURN_IF_ERROR(Parse(message, *out.txn.add_success()->mutable_request_put()));
    } else if (method == Method::kDeleteRange) {
      KVORUM_RETURN_IF_ERROR(
          Parse(message, *out.txn.add_success()->mutable_request_delete_range()));
    } else {
      KVORUM_RETURN_IF_ERROR(Parse(message, out.txn));
    }
    KVORUM_RETURN_IF_ERROR(CheckForm(out.txn, max_operations));
    MoveInto(out.txn, out.translated);
    out.txn_bytes = out.txn.ByteSizeLong();
    return absl::OkStatus();
  }

  absl::Status Handle(std::string_view message) override {
    const FrontConfig& config = context().member.config;
    if (method() == Method::kTxn) {
      KVORUM_ASSIGN_OR_RETURN(items_, CheckTxnSize(message));
      KVORUM_RETURN_IF_ERROR(Charge({1, message.size() + items_ * tenants::kMemoryOfOperation}));
    }
    if (2 * items_ * tenants::kWorkOfItem <= config.slice) {
      KVORUM_RETURN_IF_ERROR(Decode(method(), message, config.max_txn_operations, request_));
      return Execute(message.size());
    }
    const auto result = std::make_shared<std::pair<absl::Status, Decoded>>();
    DecodeInBackground(
        [result, method = method(), bytes = std::string(message),
         max_operations = config.max_txn_operations] {
          result->first = Decode(method, bytes, max_operations, result->second);
          return true;
        },
        [this, result, size = message.size()](bool has_run) {
          request_ = std::move(result->second);
          absl::Status status = has_run ? result->first : ToStatus(Error::kStopped);
          if (status = status.ok() ? Execute(size) : status; !status.ok()) {
            Finish(status);
          }
        });
    return absl::OkStatus();
  }

  absl::Status Execute(size_t message_bytes) {
    const etcdserverpb::TxnRequest& txn = request_.txn;
    NoteKey(FirstKeyOf(txn));
    only_reads_ = OnlyReads(txn);
    if (!only_reads_ && message_bytes > context().member.config.max_request_bytes) {
      return ToStatus(Error::kRequestTooLarge);
    }
    // The keys are in both forms of the request.
    KVORUM_RETURN_IF_ERROR(
        Charge({1, message_bytes + request_.txn_bytes + items_ * tenants::kMemoryOfOperation}));
    if (only_reads_) {
      if (IsSerializable(txn)) {
        BeginRead();
      } else {
        WhenCurrent([this] { BeginRead(); });
      }
      return absl::OkStatus();
    }
    v1::TenantWrite write;
    if (user().binding->only_roles()) {
      *write.mutable_reads() = ReadsOf(txn);
    }
    *write.mutable_transaction() = std::move(request_.translated);
    return Write(std::move(write), [this](const v1::TenantOutcome& outcome) {
      outcome_ = outcome;
      BeginResponse();
    });
  }

  void BeginRead() {
    const absl::Status permitted = CheckRead([this](const tenants::KeySet& keys) {
      return keys.has_all_keys() || tenants::CoversReads(keys, ReadsOf(request_.txn));
    });
    permitted.ok() ? BeginResponse() : Finish(permitted);
  }

  absl::StatusOr<std::unique_ptr<Scan>> MakeScan(Work& budget) override {
    if (only_reads_) {
      tenants::WriteDecision decision =
          tenants::DecideTransaction(tenant(), request_.translated, /*slice=*/0);
      budget -= decision.work;
      KVORUM_RETURN_IF_ERROR(ToStatus(decision.error));
      outcome_ = std::move(decision.outcome);
    }
    auto scan = std::make_unique<TxnResponse>(request_.txn, outcome_, method() != Method::kTxn);
    context().member.AppendHeader(grant().tenant, tenants::Revision(outcome_.revision()),
                                  scan->response.text());
    if (!only_reads_) {
      // After a write, an error must not suggest that nothing was executed.
      scan->error_if_too_large = Error::kTimeout;
    }
    return scan;
  }

  Decoded request_;
  size_t items_ = 0;
  bool only_reads_ = false;
  v1::TenantOutcome outcome_;
};

}  // namespace

std::shared_ptr<FrontCall> MakeTxnCall(FrontCall::Start start) {
  return std::make_shared<TxnCall>(std::move(start));
}

}  // namespace kvorum::etcd
