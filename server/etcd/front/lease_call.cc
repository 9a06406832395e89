#include <algorithm>
#include <memory>
#include <utility>

#include "server/base/status_macros.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/etcd/front/lease_scans.h"
#include "server/etcd/front/scan_call.h"

namespace kvorum::etcd {
namespace {

class LeaseCall final : public ScanCall {
 public:
  using ScanCall::ScanCall;

  void OnHalfClose() override {
    is_half_closed_ = true;
    if (method() == Method::kLeaseKeepAlive && renewals_ == 0) {
      Finish(absl::OkStatus());
    }
  }

 private:
  absl::Status Handle(std::string_view message) override {
    switch (method()) {
      case Method::kLeaseGrant:
        return GrantLease(message);
      case Method::kLeaseRevoke:
        return Revoke(message);
      case Method::kLeaseKeepAlive:
        return Renew(message);
      case Method::kLeaseTimeToLive:
        return Describe(message);
      default:
        WhenCurrent([this] { BeginResponse(); });
        return absl::OkStatus();
    }
  }

  absl::Status GrantLease(std::string_view message) {
    etcdserverpb::LeaseGrantRequest request;
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    if (request.ttl() > tenants::kMaxLeaseSeconds) {
      return ToStatus(Error::kLeaseTtlTooLarge);
    }
    etcdserverpb::LeaseGrantResponse response;
    response.set_ttl(std::max(request.ttl(), tenants::kMinLeaseSeconds));
    response.set_id(request.id() != 0 ? request.id() : ChooseId().value());
    v1::TenantWrite write;
    write.mutable_grant()->set_lease_id(response.id());
    write.mutable_grant()->set_ttl_seconds(response.ttl());
    return WriteAndReply(std::move(write), std::move(response));
  }

  tenants::LeaseId ChooseId() {
    return context().shared.lease_ids.Next(grant().tenant, context().random);
  }

  absl::Status Revoke(std::string_view message) {
    etcdserverpb::LeaseRevokeRequest request;
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    v1::TenantWrite write;
    write.set_revoke_lease(request.id());
    return WriteAndReply(std::move(write), etcdserverpb::LeaseRevokeResponse());
  }

  absl::Status Renew(std::string_view message) {
    constexpr size_t kMaxUnreadRenewals = 100'000;
    etcdserverpb::LeaseKeepAliveRequest request;
    KVORUM_RETURN_IF_ERROR(Parse(message, request));
    KVORUM_RETURN_IF_ERROR(context().access.Check(grant(), /*writes=*/true));
    unread_ = sink().IsWritable() ? 0 : unread_ + 1;
    if (unread_ > kMaxUnreadRenewals) {
      return ToStatus(Error::kTooManyRequests);
    }
    KVORUM_RETURN_IF_ERROR(Charge({renewals_ + 1, 0}));
    if (renewals_++ == 0) {
      SetDeadline();
    }
    AskLease(tenants::LeaseId(request.id()), /*renews=*/true,
             [this, id = request.id()](const v1::LeaseAnswer& answer) {
               OnRenewed(tenants::LeaseId(id), answer);
             });
    return absl::OkStatus();
  }

  // An unknown lease is not an error.
  bool FailIfRefused(const v1::LeaseAnswer& answer) {
    if (answer.error() != v1::TENANT_ERROR_NONE &&
        answer.error() != v1::TENANT_ERROR_LEASE_NOT_FOUND) {
      Finish(ToStatus(answer.error()));
    }
    return has_ended();
  }

  void OnRenewed(tenants::LeaseId id, const v1::LeaseAnswer& answer) {
    if (FailIfRefused(answer)) {
      return;
    }
    etcdserverpb::LeaseKeepAliveResponse response;
    *response.mutable_header() = CurrentHeader();
    response.set_id(id.value());
    response.set_ttl(answer.ttl_seconds());
    sink().Send(response.SerializeAsString());
    Charge({std::max<size_t>(--renewals_, 1), 0}).IgnoreError();
    if (renewals_ > 0) {
      SetDeadline();
    } else if (is_half_closed_) {
      Finish(absl::OkStatus());
    } else {
      ClearDeadline();
    }
  }

  absl::Status Describe(std::string_view message) {
    KVORUM_RETURN_IF_ERROR(Parse(message, question_));
    SetDeadline();
    AskLease(tenants::LeaseId(question_.id()), /*renews=*/false,
             [this](const v1::LeaseAnswer& answer) {
               if (!FailIfRefused(answer)) {
                 answer_ = answer;
                 BeginResponse();
               }
             });
    return absl::OkStatus();
  }

  absl::StatusOr<std::unique_ptr<Scan>> MakeScan(Work& budget) override {
    if (method() == Method::kLeaseLeases) {
      KVORUM_RETURN_IF_ERROR(CheckRead([](const tenants::KeySet& /*keys*/) { return true; }));
      std::unique_ptr<Scan> scan = ScanLeases(keyspace(), {tenant().users, &user().reads});
      context().member.AppendHeader(grant().tenant, keyspace().revision(), scan->response.text());
      return scan;
    }
    if (question_.keys()) {
      KVORUM_RETURN_IF_ERROR(CheckRead([&](const tenants::KeySet& keys) {
        const tenants::LeaseId id(question_.id());
        budget -= tenants::WorkOfCovering(keys, keyspace().leases().Find(id));
        return tenants::CoversLease(keys, keyspace(), id);
      }));
    }
    // The lease can have ended since the leader answered.
    const tenants::Lease* lease = answer_.error() == v1::TENANT_ERROR_NONE
                                      ? keyspace().leases().Find(tenants::LeaseId(question_.id()))
                                      : nullptr;
    etcdserverpb::LeaseTimeToLiveResponse response;
    *response.mutable_header() = CurrentHeader();
    response.set_id(question_.id());
    response.set_ttl(lease == nullptr ? -1 : answer_.remaining_seconds());
    response.set_grantedttl(lease == nullptr ? 0 : answer_.ttl_seconds());
    std::unique_ptr<Scan> scan = ScanKeysOfLease(keyspace(), question_.keys() ? lease : nullptr);
    scan->response.text() = response.SerializeAsString();
    return scan;
  }

  etcdserverpb::LeaseTimeToLiveRequest question_;
  v1::LeaseAnswer answer_;
  size_t renewals_ = 0;  // that wait for the leader
  size_t unread_ = 0;    // renewals since the client last read its responses
  bool is_half_closed_ = false;
};

}  // namespace

std::shared_ptr<FrontCall> MakeLeaseCall(FrontCall::Start start) {
  return std::make_shared<LeaseCall>(std::move(start));
}

}  // namespace kvorum::etcd
