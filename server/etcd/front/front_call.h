#pragma once

#include <google/protobuf/message_lite.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "server/base/budget.h"
#include "server/base/one_way_flag.h"
#include "server/etcd/api/call.h"
#include "server/etcd/front/context.h"
#include "server/etcd/front/metered_sink.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::etcd {

// The base of all calls. It has their tenant, their place in the budget, and the ways to wait for
// the leader. Front ends a call whose tenant goes away, so an unfinished call always finds its
// tenant in the newest image.
class FrontCall : public Call, public Task, public std::enable_shared_from_this<FrontCall> {
 public:
  static constexpr Duration kCallTimeout = std::chrono::seconds(7);  // as in etcd

  struct Start {
    Context& context;
    const CallHead& head;
    Grant grant;
    Budget::Lease lease;
    CallSink& sink;
  };

  explicit FrontCall(Start start);
  ~FrontCall() override;
  FrontCall(const FrontCall&) = delete;
  FrontCall& operator=(const FrontCall&) = delete;

  void OnMessageStart(size_t size) override;
  void OnMessage(std::string_view message) final;
  void OnHalfClose() override {}
  void OnWritable() override { Schedule(); }
  void OnCancel() final;
  void RunStep(Work& budget) final;
  // Reports the traffic since the last report. A call does that itself when it ends.
  void ReportTraffic();

  // Ends the call if it has lost its permission, or if this member can no longer serve it.
  void Review(TimePoint now);
  // Is called about twice a second.
  virtual void OnTick(TimePoint now);

  // Does nothing if the call has ended.
  void Finish(const absl::Status& status);
  void Schedule();

 protected:
  // Handles one request. An error finishes the call.
  virtual absl::Status Handle(std::string_view message) = 0;
  // Is called once, when the call has been finished or cancelled.
  virtual void OnEnded() {}

  static absl::Status Parse(std::string_view message, google::protobuf::MessageLite& request);

  bool has_ended() const { return sink_ == nullptr; }
  // Returns true if the gateway has ended the call, usually because the client has gone.
  bool was_cancelled() const { return was_cancelled_; }
  // These require that the call has not ended.
  CallSink& sink() const;
  const tenants::Tenant& tenant() const;
  const tenants::Keyspace& keyspace() const { return tenant().keyspace; }
  etcdserverpb::ResponseHeader CurrentHeader() const;
  // Returns the caller's permissions in the newest image. REQUIRES: the call has not sent a write.
  const tenants::User& user() const;
  // Returns OK if the caller's login is valid, and `is_permitted` accepts the keys that it may
  // read. The call then ends if the caller can later read fewer keys.
  absl::Status CheckRead(absl::FunctionRef<bool(const tenants::KeySet&)> is_permitted);
  absl::Status CheckRead(const tenants::KeyRange& range) {
    return CheckRead([&](const tenants::KeySet& keys) { return keys.Covers(range); });
  }

  Context& context() const { return context_; }
  Method method() const { return method_; }
  const Grant& grant() const { return grant_; }
  std::string_view owner() const;  // in the budgets

  // Attributes the call's further traffic to the prefix of `key`, and also its first request.
  void NoteKey(std::string_view key);

  // Changes what the call holds of its budget, or returns etcd's "too many requests".
  absl::Status Charge(Amount amount);
  // Changes what the call holds of the budget of responses. Returns false if it must wait for that.
  bool HoldResponse(size_t bytes);
  // Returns how much of a response of `size` bytes can be in the sink at once.
  static size_t BufferedBytes(size_t size);
  // Sends the only response. One that can be larger than the request needs a ScanCall.
  void Reply(std::string message);
  void Reply(const google::protobuf::MessageLite& response) { Reply(response.SerializeAsString()); }
  // Finishes the call with "request timed out", unless it is cleared or set again in time.
  void SetDeadline(Duration timeout = kCallTimeout);
  void ClearDeadline() { deadline_ = kNever; }

  // These call `then` later, unless the call has ended. The first waits until the image has every
  // write that had completed when it was called.
  void WhenCurrent(std::function<void()> then);
  void AskLease(tenants::LeaseId lease, bool renews,
                std::function<void(const v1::LeaseAnswer&)> then);
  // In these two, neither `work` nor `then` may own the call.
  void HashPassword(TenantId tenant, std::function<bool(PasswordVerifier&)> work,
                    std::function<void(bool)> then);
  void DecodeInBackground(std::function<bool()> work, std::function<void(bool)> then);
  // An error finishes the call. `write` needs no tenant and no principal.
  absl::Status Write(v1::TenantWrite write, std::function<void(const v1::TenantOutcome&)> then);
  // Writes, and then replies with `response` under the header of the write's revision.
  template <typename Response>
  absl::Status WriteAndReply(v1::TenantWrite write, Response response) {
    return Write(std::move(write), [this, response](const v1::TenantOutcome& outcome) mutable {
      *response.mutable_header() =
          context_.member.MakeHeader(grant_.tenant, tenants::Revision(outcome.revision()));
      Reply(response);
    });
  }

  // Gives up the call's place in the budget, and its reviews and ticks.
  void Detach();

 private:
  BackgroundJobs::Job MakeJob(TenantId tenant, std::function<bool()> work,
                              std::function<void(bool)> then);
  absl::Status ReviewAccess();
  absl::Status ExplainRefusal(v1::TenantError error) const;
  void End(absl::StatusCode code);

  Context& context_;
  const Method method_;
  const bool requires_leader_;
  Grant grant_;
  const CallKey key_;
  const TimePoint started_;
  Budget::Lease lease_;
  Budget::Lease response_lease_;
  CallSink* sink_;
  Traffic traffic_ = {.calls = 1};  // that is not reported yet
  mutable MeteredSink metered_;
  std::optional<std::string> prefix_;
  bool is_stepping_ = false;
  OneWayFlag has_ended_;
  std::shared_ptr<OneWayFlag> write_cancelled_;       // null unless the call has sent a write
  std::shared_ptr<OneWayFlag> jobs_cancelled_;        // null until it has a background job
  std::shared_ptr<const tenants::Users> read_under_;  // null until CheckRead has succeeded
  TimePoint deadline_ = kNever;
  bool was_cancelled_ = false;
};

// Replaces "no leader" for a watch that does not require one. etcd's Go client closes its watches
// permanently after that error, and resumes them after any other UNAVAILABLE.
absl::Status KeepWatchResumable(const absl::Status& status, Method method, bool requires_leader);

// Returns the name under which a tenant is charged in the budgets.
inline std::string_view OwnerOf(const tenants::Tenant& tenant) { return tenant.settings->name(); }

}  // namespace kvorum::etcd
