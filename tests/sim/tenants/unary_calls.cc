#include "tests/sim/tenants/unary_calls.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "server/base/check.h"
#include "server/etcd/api/errors.h"
#include "tests/sim/sim_process.h"
#include "tests/sim/tenants/sim_etcd_listener.h"

namespace kvorum::sim {
namespace {

template <typename Response>
Response& ParseResponse(const std::string& message, Response& response) {
  KVORUM_CHECK(response.ParseFromString(message),
               "invariant 57 TenantReply: a response is malformed");
  return response;
}

// Returns the revision, and leaves only that in the header, as in a response inside a Txn.
template <typename Response>
int64_t ParseAndReduceHeader(const std::string& message, Response& response) {
  const int64_t revision = ParseResponse(message, response).header().revision();
  response.mutable_header()->Clear();
  response.mutable_header()->set_revision(revision);
  return revision;
}

bool IsUnknownOutcome(const absl::Status& status) {
  return absl::IsCancelled(status) || status == ToStatus(etcd::Error::kTimeout);
}

etcd::Method ChooseMethod(const EtcdRequest& request, Random& random) {
  const auto* txn = std::get_if<etcdserverpb::TxnRequest>(&request);
  if (txn == nullptr) {
    return std::holds_alternative<etcdserverpb::CompactionRequest>(request) ? etcd::Method::kCompact
           : std::holds_alternative<etcdserverpb::LeaseGrantRequest>(request)
               ? etcd::Method::kLeaseGrant
               : etcd::Method::kLeaseRevoke;
  }
  if (txn->compare_size() > 0 || txn->success_size() != 1 || txn->failure_size() > 0 ||
      txn->success(0).has_request_txn() || random.OneIn(1, 5)) {
    return etcd::Method::kTxn;
  }
  return txn->success(0).has_request_range() ? etcd::Method::kRange
         : txn->success(0).has_request_put() ? etcd::Method::kPut
                                             : etcd::Method::kDeleteRange;
}

class UnaryEtcdCall final : public SimEtcdCall {
 public:
  UnaryEtcdCall(const Setup& setup, etcd::Method method, EtcdRequest request,
                std::function<void(bool)> on_ended)
      : SimEtcdCall(setup, method), request_(std::move(request)), report_(std::move(on_ended)) {}

 private:
  int64_t& answered_revision() const {
    return process().etcd_listener().AnsweredRevisionOf(start().tenant->id);
  }

  void OnOpened() override {
    earlier_revision_ = answered_revision();
    if (random().OneIn(1, 30)) {
      After(std::chrono::milliseconds(LogUniform(random(), 1, 3000)), [this] { Abandon(); });
    }
    const auto* txn = std::get_if<etcdserverpb::TxnRequest>(&request_);
    if (method() == etcd::Method::kRange) {
      SendRequest(txn->success(0).request_range());
    } else if (method() == etcd::Method::kPut) {
      SendRequest(txn->success(0).request_put());
    } else if (method() == etcd::Method::kDeleteRange) {
      SendRequest(txn->success(0).request_delete_range());
    } else {
      std::visit([this](const auto& request) { SendRequest(request); }, request_);
    }
    HalfClose();
  }

  void OnResponse(const std::string& message) override {
    KVORUM_CHECK(!reply_.has_value(), "invariant 40 Bounded: a unary call has two responses");
    ExpectedReply& reply = reply_.emplace();
    etcdserverpb::TxnResponse& body = reply.body;
    if (method() == etcd::Method::kTxn) {
      reply.revision = ParseResponse(message, body).header().revision();
      body.clear_header();
      return;
    }
    if (!std::holds_alternative<etcdserverpb::TxnRequest>(request_)) {
      // All of these responses begin with the header.
      etcdserverpb::CompactionResponse response;
      reply.revision = ParseResponse(message, response).header().revision();
      return;
    }
    body.set_succeeded(true);
    etcdserverpb::ResponseOp& only = *body.add_responses();
    reply.revision = method() == etcd::Method::kRange
                         ? ParseAndReduceHeader(message, *only.mutable_response_range())
                     : method() == etcd::Method::kPut
                         ? ParseAndReduceHeader(message, *only.mutable_response_put())
                         : ParseAndReduceHeader(message, *only.mutable_response_delete_range());
  }

  void OnEnded(const absl::Status& status) override {
    KVORUM_CHECK(status.ok() == reply_.has_value(),
                 "invariant 57 TenantReply: a call ends with {}, and has a response: {}",
                 Text(status), reply_.has_value());
    const bool is_definite = !IsUnknownOutcome(status) && !CallChecker::IsRefusal(start(), status);
    if (is_definite) {
      checker().CheckReply(start(), request_, reply_.value_or(ExpectedReply{status}));
    } else if (IsUnknownOutcome(status)) {
      checker().OnUnknownOutcome(start(), request_);
    }
    if (status.ok() && std::holds_alternative<etcdserverpb::TxnRequest>(request_)) {
      KVORUM_CHECK(reply_->revision >= earlier_revision_,
                   "invariant 57 TenantReply: {} answers with revision {} after it has sent {}",
                   process().id(), reply_->revision, earlier_revision_);
      answered_revision() = std::max(answered_revision(), reply_->revision);
    }
    if (report_ != nullptr) {
      report_(is_definite);
    }
  }

  const EtcdRequest request_;
  const std::function<void(bool)> report_;
  std::optional<ExpectedReply> reply_;
  int64_t earlier_revision_ = 0;  // that the member had sent when this call arrived
};

class LeaseQueryCall final : public SimEtcdCall {
 public:
  LeaseQueryCall(const Setup& setup, etcd::Method method, int64_t lease)
      : SimEtcdCall(setup, method), lease_(lease) {}

 private:
  void OnOpened() override {
    if (method() == etcd::Method::kLeaseKeepAlive) {
      etcdserverpb::LeaseKeepAliveRequest request;
      request.set_id(lease_);
      SendRequest(request);
    } else {
      etcdserverpb::LeaseTimeToLiveRequest request;
      request.set_id(lease_);
      request.set_keys(true);
      SendRequest(request);
    }
    HalfClose();
  }

  void OnResponse(const std::string& message) override {
    if (method() == etcd::Method::kLeaseKeepAlive) {
      etcdserverpb::LeaseKeepAliveResponse response;
      checker().CheckRenewal(start(), ParseResponse(message, response));
    } else {
      etcdserverpb::LeaseTimeToLiveResponse response;
      checker().CheckTimeToLive(start(), ParseResponse(message, response));
    }
  }

  void OnEnded(const absl::Status& status) override {
    KVORUM_CHECK(status.ok() || IsUnknownOutcome(status) || CallChecker::IsRefusal(start(), status),
                 "invariant 57 TenantReply: a query for a lease fails with {}", Text(status));
  }

  const int64_t lease_;
};

}  // namespace

std::shared_ptr<SimEtcdCall> MakeUnaryCall(SimEtcdCall::Setup setup, EtcdRequest request,
                                           std::function<void(bool)> on_ended) {
  const etcd::Method method = ChooseMethod(request, setup.random);
  return std::make_shared<UnaryEtcdCall>(setup, method, std::move(request), std::move(on_ended));
}

std::shared_ptr<SimEtcdCall> MakeLeaseQuery(const SimEtcdCall::Setup& setup, int64_t lease,
                                            bool renews) {
  return std::make_shared<LeaseQueryCall>(
      setup, renews ? etcd::Method::kLeaseKeepAlive : etcd::Method::kLeaseTimeToLive, lease);
}

}  // namespace kvorum::sim
