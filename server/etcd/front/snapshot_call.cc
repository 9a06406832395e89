#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/common/etcd_snapshot/tenant_users.h"
#include "client/common/etcd_snapshot/writer.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/etcd/front/held_values.h"
#include "server/metadata/tenants/strangers.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::etcd {
namespace {

// Streams a tenant's keys and leases as a file that etcd can restore.
class SnapshotCall final : public FrontCall {
 public:
  using FrontCall::FrontCall;
  ~SnapshotCall() override { SnapshotCall::OnEnded(); }

  void Step(Work& budget) override {
    if (has_ended() || writer_ == nullptr) {
      return;
    }
    if (Prepare(budget)) {
      while (!has_ended() && budget > kNoWork && sink().IsWritable()) {
        SendChunk(budget);
      }
    }
    if (!has_ended() && sink().IsWritable()) {
      Schedule();
    }
  }

  // etcdctl would repeat the call endlessly after a timeout.
  void OnTick(TimePoint now) override {
    if (!held_.has_value() && now >= give_up_at_) {
      Finish(absl::FailedPreconditionError(
          "kvorum: a snapshot needs a leader, and this member reaches none; to save the member's "
          "own state, run `kvorumctl backup save --stale`"));
    }
    if (held_.has_value() &&
        !context().shared.downloads.MayHold(download_, held_->Measure(keyspace()),
                                            context().member.spare_memory)) {
      Finish(absl::ResourceExhaustedError(
          "kvorum: the snapshot was ended, because its old values no longer fit into this member's "
          "memory; save it over a faster connection"));
    }
    FrontCall::OnTick(now);
  }

 private:
  static constexpr size_t kChunkBytes = size_t{32} << 10;

  absl::Status Handle(std::string_view /*message*/) override {
    absl::StatusOr<Budget::Lease> place = context().shared.snapshot_budget.Acquire({owner()});
    if (!place.ok()) {
      return ToStatus(Error::kTooManyRequests);
    }
    place_ = *std::move(place);
    WhenCurrent([this] {
      if (const absl::Status status =
              CheckRead([this](const tenants::KeySet&) { return user().can_maintain(); });
          !status.ok()) {
        Finish(status);
        return;
      }
      header_ = CurrentHeader();
      content_ = keyspace();
      content_.DropHistory();
      held_.emplace(content_);
      download_ = context().shared.downloads.Begin();
      next_key_ = content_.keys().begin();
      next_lease_ = content_.leases().begin();
      writer_ = std::make_unique<etcd_snapshot::Writer>(content_.revision().value());
      if (tenants::StrangerAccessOf(*tenant().settings) != v1::TENANT_STRANGER_ACCESS_WRITE) {
        EnableAuthentication();
      }
      Schedule();
    });
    ClearDeadline();
    give_up_at_ = context().host.ReadClock().now + kCallTimeout;
    return absl::OkStatus();
  }

  // Only root may see the other users. Any other caller becomes root of the copy that it holds.
  void EnableAuthentication() {
    const v1::TenantRecord& settings = *tenant().settings;
    if (user().is_root && tenant().users->is_authentication_on()) {
      writer_->EnableAuthentication(
          etcd_snapshot::AccountsOf(settings.bindings(), settings.roles()));
      return;
    }
    google::protobuf::RepeatedPtrField<v1::TenantBinding> users;
    v1::TenantBinding& caller = *users.Add() = *user().binding;
    caller.set_principal(grant().shown_name());
    caller.set_only_roles(true);
    caller.clear_roles();
    caller.add_roles(std::string(tenants::kRootRole));
    writer_->EnableAuthentication(etcd_snapshot::AccountsOf(users, {}));
  }

  // The gateway can keep the call for as long as its client does not read.
  void OnEnded() override {
    place_.Release();
    if (held_.has_value()) {
      held_.reset();
      context().shared.downloads.End(download_);
      writer_.reset();
      content_ = {};
    }
  }

  // Returns true once the layout of the file is complete.
  bool Prepare(Work& budget) {
    for (; budget > kNoWork && next_lease_ != content_.leases().end();
         ++next_lease_, budget -= tenants::kWorkOfItem) {
      writer_->Add(etcd_snapshot::Lease{next_lease_->key.value(), next_lease_->value.ttl_seconds});
    }
    for (; budget > kNoWork && next_key_ != content_.keys().end();
         ++next_key_, budget -= tenants::kWorkOfItem) {
      const tenants::KeyVersion& version = next_key_->value;
      const tenants::KeyVersion::Fields& fields = version.fields();
      writer_->Add(etcd_snapshot::Key{version.key(), version.value(),
                                      fields.create_revision.value(), fields.mod_revision.value(),
                                      fields.version, fields.lease.value()});
    }
    if (!is_prepared_ && budget > kNoWork) {
      is_prepared_ = writer_->Prepare(static_cast<size_t>(budget / tenants::kWorkOfEntry + 1));
      budget = kNoWork;
    }
    return is_prepared_;
  }

  // Downloads are few, so a client that stops reading must not keep its place.
  void SendChunk(Work& budget) {
    etcdserverpb::SnapshotResponse response;
    *response.mutable_header() = header_;
    response.set_blob(writer_->Next(kChunkBytes));
    sent_ += response.blob().size();
    response.set_remaining_bytes(writer_->size() - sent_);
    response.set_version(kServedVersion);
    sink().Send(response.SerializeAsString());
    budget -= tenants::WorkOfBytes(kChunkBytes);
    SetDeadline(std::chrono::minutes(1));
    if (response.remaining_bytes() == 0) {
      Finish(absl::OkStatus());
    }
  }

  Budget::Lease place_;
  TimePoint give_up_at_ = kNever;
  etcdserverpb::ResponseHeader header_;
  tenants::Keyspace content_;
  std::optional<HeldValues> held_;  // set while `content_` is
  uint64_t download_ = 0;           // likewise
  tenants::Keyspace::Keys::const_iterator next_key_;
  tenants::Keyspace::Leases::const_iterator next_lease_;
  std::unique_ptr<etcd_snapshot::Writer> writer_;
  bool is_prepared_ = false;
  uint64_t sent_ = 0;
};

}  // namespace

std::shared_ptr<FrontCall> MakeSnapshotCall(FrontCall::Start start) {
  return std::make_shared<SnapshotCall>(std::move(start));
}

}  // namespace kvorum::etcd
