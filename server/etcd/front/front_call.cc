#include "server/etcd/front/front_call.h"

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/metadata/tenants/permissions.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::etcd {
namespace {

v1::TenantRoute RouteOf(const Grant& grant) {
  v1::TenantRoute route;
  route.set_port(grant.port);
  route.set_requires_certificate(grant.required_certificate);
  return route;
}

}  // namespace

absl::Status KeepWatchResumable(const absl::Status& status, Method method, bool requires_leader) {
  const bool would_close =
      method == Method::kWatch && !requires_leader && status == ToStatus(Error::kNoLeader);
  return would_close ? ToStatus(Error::kLeaderChanged) : status;
}

FrontCall::FrontCall(Start start)
    : context_(start.context),
      method_(start.head.method),
      requires_leader_(start.head.requires_leader),
      grant_(std::move(start.grant)),
      key_(grant_.tenant, ++context_.last_serial),
      started_(context_.host.ReadClock().now),
      lease_(std::move(start.lease)),
      sink_(&start.sink),
      metered_(start.sink, traffic_) {
  context_.calls.emplace_hint(context_.calls.end(), key_, this);
}

FrontCall::~FrontCall() {
  if (!has_ended()) {
    context_.calls.erase(key_);
  }
}

CallSink& FrontCall::sink() const {
  KVORUM_CHECK(!has_ended(), "the call {} has ended", key_.second);
  return metered_;
}

const tenants::Tenant& FrontCall::tenant() const {
  const tenants::Tenant* found = context_.member.view.tenants->Find(grant_.tenant);
  KVORUM_CHECK(found != nullptr, "the call {} has outlived the tenant {}", key_.second,
               grant_.tenant);
  return *found;
}

const tenants::User& FrontCall::user() const {
  const tenants::User* found = tenant().users->Find(grant_.principal);
  KVORUM_CHECK(found != nullptr, "the call {} has outlived its user", key_.second);
  return *found;
}

absl::Status FrontCall::CheckRead(absl::FunctionRef<bool(const tenants::KeySet&)> is_permitted) {
  KVORUM_RETURN_IF_ERROR(context_.access.Check(grant_, /*writes=*/false));
  if (!is_permitted(user().reads)) {
    return ToStatus(Error::kPermissionDenied);
  }
  read_under_ = tenant().users;
  return absl::OkStatus();
}

std::string_view FrontCall::owner() const { return OwnerOf(tenant()); }

etcdserverpb::ResponseHeader FrontCall::CurrentHeader() const {
  return context_.member.MakeHeader(grant_.tenant, keyspace().revision());
}

absl::Status FrontCall::Parse(std::string_view message, google::protobuf::MessageLite& request) {
  return request.ParseFromArray(message.data(), static_cast<int>(message.size()))
             ? absl::OkStatus()
             : absl::InternalError("grpc: the request is not a valid protobuf message");
}

absl::Status FrontCall::Charge(Amount amount) {
  return lease_.TryResize(amount).ok() ? absl::OkStatus() : ToStatus(Error::kTooManyRequests);
}

bool FrontCall::HoldResponse(size_t bytes) {
  // The cap lets the largest response fit beside others.
  bytes = std::min(bytes, context_.member.config.budget_bytes / 2);
  const size_t held = response_lease_.amount().bytes;
  Budget& budget = context_.shared.response_budget;
  if (bytes == 0) {
    response_lease_ = {};
    return true;
  }
  // Unlike a failed resize, a failed check does not count as a refusal in the metrics.
  if (bytes > held && !budget.Check({owner()}, {0, bytes - held}).ok()) {
    return false;
  }
  if (!response_lease_) {
    response_lease_ = *budget.Acquire({owner()}, {});
  }
  return response_lease_.TryResize({0, bytes}).ok();  // another loop can have been faster
}

// The sink takes 256 KiB and then one more part, which can be one key with a large value.
size_t FrontCall::BufferedBytes(size_t size) { return std::min(size, size_t{2} << 20); }

void FrontCall::OnMessageStart(size_t size) {
  if (const absl::Status status = Charge({lease_.amount().count, size}); !status.ok()) {
    Finish(status);
  }
}

void FrontCall::OnMessage(std::string_view message) {
  traffic_.received_bytes += std::ssize(message);
  traffic_.work += tenants::WorkOfRequest(message.size());
  const std::shared_ptr<FrontCall> self = shared_from_this();
  if (const absl::Status status = Handle(message); !status.ok()) {
    Finish(status);
  }
}

void FrontCall::RunStep(Work& budget) {
  const Work before = budget;
  is_stepping_ = true;
  Step(budget);
  is_stepping_ = false;
  traffic_.work += tenants::kWorkOfStep + before - budget;
  if (has_ended()) {
    ReportTraffic();
  }
}

void FrontCall::NoteKey(std::string_view key) {
  const std::string_view prefix = tenants::TrafficPrefixOf(key);
  if (prefix_.has_value() && *prefix_ != prefix) {
    ReportTraffic();
  }
  prefix_ = prefix;
}

void FrontCall::ReportTraffic() {
  if (grant_.tenant == kNoTenant || traffic_.work == kNoWork) {
    return;
  }
  const std::string_view prefix = prefix_.has_value() ? *prefix_ : std::string_view();
  context_.Charge(grant_.tenant, {grant_.shown_name(), grant_.address, prefix},
                  std::exchange(traffic_, {}));
}

void FrontCall::OnCancel() {
  const std::shared_ptr<FrontCall> self = shared_from_this();
  if (!has_ended()) {
    was_cancelled_ = true;
    End(absl::StatusCode::kCancelled);
  }
}

absl::Status FrontCall::ReviewAccess() {
  const tenants::Tenant* found = context_.member.view.tenants->Find(grant_.tenant);
  // The leader decides a write with the permissions at its place in the log.
  if (write_cancelled_ != nullptr && found != nullptr &&
      found->Serves(context_.member.config.generation)) {
    return absl::OkStatus();
  }
  // A client opens its watches again after kPermissionsChanged, and learns which are denied.
  if (const absl::Status status = context_.access.CheckStream(grant_); !status.ok()) {
    return method_ == Method::kWatch && IsDenial(status) ? ToStatus(Error::kPermissionsChanged)
                                                         : status;
  }
  if (read_under_ == nullptr || read_under_ == found->users) {
    return absl::OkStatus();
  }
  const std::shared_ptr<const tenants::Users> before = std::exchange(read_under_, found->users);
  return user().reads.Covers(before->Find(grant_.principal)->reads)
             ? absl::OkStatus()
             : ToStatus(Error::kPermissionsChanged);
}

void FrontCall::Review(TimePoint now) {
  absl::Status status = context_.member.CheckAvailable(now, requires_leader_);
  if (status.ok() && grant_.tenant != kNoTenant) {
    status = ReviewAccess();
    // A lagging member admits such a call as anonymous, although authentication has started.
    if (IsDenial(status) && grant_.password_version == 0 && NeedsNoLogin(method_)) {
      grant_.tenant = kNoTenant;
      return;
    }
  }
  if (status.ok()) {
    return;
  }
  // A write that is on its way may still be executed, which only a timeout admits.
  Finish(write_cancelled_ != nullptr ? ToStatus(Error::kTimeout) : status);
}

void FrontCall::OnTick(TimePoint now) {
  if (now >= deadline_) {
    Finish(ToStatus(Error::kTimeout));
  }
}

void FrontCall::Finish(const absl::Status& status) {
  if (has_ended()) {
    return;
  }
  const std::shared_ptr<FrontCall> self = shared_from_this();
  if (grant_.tenant != kNoTenant && absl::IsResourceExhausted(status)) {
    ++context_.counters[grant_.tenant].refusals;
  }
  if (grant_.tenant != kNoTenant && IsDenial(status)) {
    context_.access.LogDenial(grant_, method_, grant_.principal);
  }
  CallSink& sink = *sink_;
  End(status.code());
  sink.Finish(KeepWatchResumable(status, method_, requires_leader_));
}

void FrontCall::End(absl::StatusCode code) {
  KVORUM_CHECK(!has_ended(), "the call {} ends twice", key_.second);
  sink_ = nullptr;
  has_ended_.Set();
  if (write_cancelled_ != nullptr) {
    write_cancelled_->Set();
  }
  if (jobs_cancelled_ != nullptr) {
    jobs_cancelled_->Set();
  }
  context_.calls.erase(key_);
  context_.host.OnCallEnded(method_, code, context_.host.ReadClock().now - started_);
  if (!is_stepping_) {
    ReportTraffic();
  }
  OnEnded();
}

void FrontCall::Detach() {
  lease_.Release();
  context_.calls.erase(key_);
}

void FrontCall::Schedule() {
  context_.scheduler.Add(grant_.tenant, shared_from_this());
  context_.RequestTurnEnd();
}

void FrontCall::Reply(std::string message) {
  sink().Send(std::move(message));
  Finish(absl::OkStatus());
}

void FrontCall::SetDeadline(Duration timeout) {
  deadline_ = context_.host.ReadClock().now + timeout;
}

void FrontCall::WhenCurrent(std::function<void()> then) {
  SetDeadline();
  // The flag keeps the call alive, because it shares the call's ownership.
  context_.reads.Add({.is_cancelled = {shared_from_this(), &has_ended_},
                      .done = [this, then = std::move(then)](const v1::LeaseAnswer&) {
                        ClearDeadline();
                        then();
                      }});
  context_.RequestTurnEnd();
}

void FrontCall::AskLease(tenants::LeaseId lease, bool renews,
                         std::function<void(const v1::LeaseAnswer&)> then) {
  v1::LeaseQuery query;
  query.set_tenant_id(grant_.tenant.value());
  query.set_principal(grant_.principal);
  query.set_password_version(grant_.password_version);
  *query.mutable_route() = RouteOf(grant_);
  query.set_lease_id(lease.value());
  query.set_renews(renews);
  const Work check =
      renews ? tenants::WorkOfCovering(user().writes, keyspace().leases().Find(lease)) : kNoWork;
  context_.leases.Add({.is_cancelled = {shared_from_this(), &has_ended_},
                       .lease = std::move(query),
                       .work = tenants::kWorkOfEntry + check,
                       .waits_for_image = !renews,
                       .done = std::move(then)});
  context_.RequestTurnEnd();
}

// Another loop can be the last to hold the job, so it must not own the call.
BackgroundJobs::Job FrontCall::MakeJob(TenantId tenant, std::function<bool()> work,
                                       std::function<void(bool)> then) {
  if (jobs_cancelled_ == nullptr) {
    jobs_cancelled_ = std::make_shared<OneWayFlag>();
  }
  return {&context_.host, jobs_cancelled_, std::move(work),
          [&context = context_, tenant, user = std::string(grant_.shown_name()),
           address = grant_.address, call = weak_from_this(),
           then = std::move(then)](bool result, Duration took) {
            context.Charge(tenant, {user, address}, {.work = tenants::WorkOfTime(took)});
            if (const auto self = call.lock(); self != nullptr && !self->has_ended()) {
              then(result);
            }
          }};
}

void FrontCall::HashPassword(TenantId tenant, std::function<bool(PasswordVerifier&)> work,
                             std::function<void(bool)> then) {
  auto hash = [verifier = context_.shared.verifier, work = std::move(work)] {
    return work(*verifier);
  };
  context_.shared.hashing.Add(tenant, MakeJob(tenant, std::move(hash), std::move(then)));
}

void FrontCall::DecodeInBackground(std::function<bool()> work, std::function<void(bool)> then) {
  context_.shared.decoding.Add(grant_.tenant,
                               MakeJob(grant_.tenant, std::move(work), std::move(then)));
}

// A client whose anonymous access has just ended must learn that it needs a login.
absl::Status FrontCall::ExplainRefusal(v1::TenantError error) const {
  const absl::Status admitted = context_.access.Check(grant_, /*writes=*/false);
  return error == v1::TENANT_ERROR_DENIED && IsDenial(admitted) ? admitted : ToStatus(error);
}

absl::Status FrontCall::Write(v1::TenantWrite write,
                              std::function<void(const v1::TenantOutcome&)> then) {
  KVORUM_RETURN_IF_ERROR(context_.access.Check(grant_, /*writes=*/true));
  write.set_tenant_id(grant_.tenant.value());
  write.set_principal(grant_.principal);
  write.set_address(grant_.address);
  write.set_password_version(grant_.password_version);
  *write.mutable_route() = RouteOf(grant_);
  if (grant_.shown_name() != grant_.principal) {
    write.set_certificate(grant_.shown_name());
  }
  // The node loop may be the last to hold this flag, so it must not own the call.
  write_cancelled_ = std::make_shared<OneWayFlag>();
  context_.writes.Add(
      std::move(write), write_cancelled_,
      [this, self = shared_from_this(), then = std::move(then)](const auto& result) {
        if (!result.has_value()) {
          Finish(ToStatus(Error::kTimeout));
        } else if (result->error() != v1::TENANT_ERROR_NONE) {
          Finish(ExplainRefusal(result->error()));
        } else if (!has_ended()) {
          then(result->outcome());
        }
      });
  context_.RequestTurnEnd();
  return absl::OkStatus();
}

}  // namespace kvorum::etcd
