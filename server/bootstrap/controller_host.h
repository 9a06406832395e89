#pragma once

#include <functional>
#include <future>
#include <list>
#include <memory>
#include <utility>

#include "server/base/mutex.h"
#include "server/bootstrap/broker_survey.h"
#include "server/bootstrap/first_state_source.h"
#include "server/bootstrap/waiting_listeners.h"
#include "server/rpc/waiting_server.h"

namespace kvorum {

// Answers ClusterService for the life of a controller, and owns the listeners while it waits. Only
// the main thread changes the directory for Initialize and Restore, so those calls wait for it.
// The overrides are thread-safe, and the other functions are for the main thread.
class ControllerHost final : public rpc::WaitingHost {
 public:
  // `wake` asks the main thread to look at the requests and the source.
  ControllerHost(ServerConfig config, std::shared_ptr<rpc::Security> security,
                 std::function<void()> wake);

  const std::shared_ptr<rpc::Security>& security() const { return security_; }
  FirstStateSource& source() const { return *source_; }

  // Begins a phase. REQUIRES for both: no listener is open.
  void SetSource(std::shared_ptr<FirstStateSource> source) EXCLUDES_LOCK(mutex_);
  void SetMember(Member& member) { member_ = &member; }

  // Opens and closes the listeners of a waiting controller.
  absl::Status Listen(const ServerConfig& config);
  void StopListening();

  // Returns true if an operator's first state waits for AcceptRequests. It answers the requests
  // that the source no longer allows.
  bool ReviewRequests() EXCLUDES_LOCK(mutex_);
  // REQUIRES: no node runs.
  void AcceptRequests() EXCLUDES_LOCK(mutex_);
  // Tells callers to try again until the next phase, so that the listeners can close.
  void RejectRequests() EXCLUDES_LOCK(mutex_);

  v1::DescribeNodeResponse Describe() const override;
  absl::Status Refusal() const override;
  absl::Status CheckInitialize(const v1::InitializeRequest& request) const override;
  absl::StatusOr<v1::InitializeResponse> Initialize(const v1::InitializeRequest& request) override {
    return Supply(request, nullptr);
  }
  absl::StatusOr<v1::InitializeResponse> Restore(const v1::InitializeRequest& request,
                                                 const backup::Backup& backup) override {
    return Supply(request, &backup);
  }
  absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest& request) override;
  absl::StatusOr<v1::BirthResponse> Birth(const v1::BirthRequest& request) override {
    return member_ == nullptr ? source_->Birth(request) : member_->ConfirmPeer(request);
  }
  absl::StatusOr<v1::DescribeMoveResponse> DescribeMove(
      const v1::DescribeMoveRequest& request) const override {
    return source_->DescribeMove(request);
  }

 private:
  struct Request {
    SuppliedState state;
    std::promise<absl::Status> result = {};
  };

  absl::StatusOr<v1::InitializeResponse> Supply(const v1::InitializeRequest& request,
                                                const backup::Backup* backup);
  absl::Status AwaitMainThread(SuppliedState state) EXCLUDES_LOCK(mutex_);
  // Returns true if the source refuses `request` or has stored it, and answers it in that case.
  bool AnswerIfSettled(Request& request) const;

  const ServerConfig config_;
  const std::shared_ptr<rpc::Security> security_;
  const std::function<void()> wake_;
  std::shared_ptr<FirstStateSource> source_;
  Member* member_ = nullptr;  // null while the controller waits

  Mutex mutex_;
  std::list<Request> requests_ GUARDED_BY(mutex_);
  bool takes_requests_ GUARDED_BY(mutex_) = false;

  WaitingListeners listeners_{*this, security_};
  BrokerSurvey survey_;
};

}  // namespace kvorum
