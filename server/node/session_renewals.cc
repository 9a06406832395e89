#include "server/node/session_renewals.h"

#include <memory>
#include <optional>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/commands/common/item_status.h"

namespace kvorum {
namespace {

// Returns null if the follower did not know the caller.
CallerPtr CallerOf(const v1::ReadBarrierRequest::Renewal& renewal) {
  if (renewal.principal().empty()) {
    return nullptr;
  }
  return std::make_shared<const Caller>(Caller{.principal = renewal.principal(),
                                               .address = renewal.address(),
                                               .principal_alias = renewal.principal_alias()});
}

}  // namespace

void SessionRenewals::Renew(Now now, const v1::RenewSessionRequest& request,
                            const RequestContext& context, Done done) {
  if (!ports_.core.is_leader() && Forward(request, context, done)) {
    return;
  }
  KVORUM_MUTANT(RenewalUnconfirmed, return RenewConfirmed(now, request, context, done));
  ExtendOnArrival(now, request, context.caller);
  // A leader that was frozen must not renew a session that its successor has ended.
  ports_.read_offsets.ConfirmLeadership(
      now, [this, request, context, done = std::move(done)](Now confirmed,
                                                            const absl::StatusOr<Offset>& leads) {
        if (leads.ok()) {
          RenewConfirmed(confirmed, request, context, done);
        } else {
          done(leads.status());
        }
      });
}

// The round can take as long as a follower's sync. More time is safe even on a deposed leader.
void SessionRenewals::ExtendOnArrival(Now now, const v1::RenewSessionRequest& request,
                                      const CallerPtr& caller) {
  KVORUM_MUTANT(RenewalAwaitsRound, return);
  if (ports_.controller.IsActiveIn(ports_.core.epoch())) {
    ports_.controller.ExtendSession(now, request, caller);
  }
}

// A renewal appends nothing, so a controller that accepts no writes answers it too.
void SessionRenewals::RenewConfirmed(Now now, const v1::RenewSessionRequest& request,
                                     const RequestContext& context, Done done) {
  if (!ports_.controller.IsActiveIn(ports_.core.epoch())) {
    done(ports_.serving_state.NotLeader());
  } else {
    ports_.controller.HandleRenewSession(now, request, context, std::move(done));
  }
}

void SessionRenewals::AnswerBarrier(Now now, const v1::ReadBarrierRequest& request,
                                    BarrierDone done) {
  v1::RenewSessionRequest renew;
  renew.set_session_id(request.renewal().session_id());
  const CallerPtr caller = CallerOf(request.renewal());
  if (request.has_renewal() && ports_.read_offsets.IsForThisReplica(request.header())) {
    ExtendOnArrival(now, renew, caller);
  }
  // The barrier checks the sender's cluster and confirms the leadership.
  ports_.read_offsets.AnswerBarrier(
      now, request,
      [this, has_renewal = request.has_renewal(), renew = std::move(renew), caller,
       done = std::move(done)](Now confirmed, v1::ReadBarrierResponse response) {
        if (!has_renewal || response.header().error() != v1::RAFT_ERROR_NONE) {
          done(std::move(response));
          return;
        }
        RequestContext context;
        context.caller = caller;
        RenewConfirmed(confirmed, renew, context,
                       [answer = std::move(response), done](const auto& renewed) mutable {
                         *answer.mutable_renewal() = ToItemStatus(renewed.status());
                         done(std::move(answer));
                       });
      });
}

bool SessionRenewals::Forward(const v1::RenewSessionRequest& request, const RequestContext& context,
                              const Done& done) {
  constexpr size_t kSessionIdBytes = 36;
  if (!ports_.serving_state.CheckServes().ok() || !ports_.core.heard_leader_id().has_value() ||
      forwarded_.size() >= kMaxForwarded || request.session_id().size() != kSessionIdBytes) {
    return false;
  }
  v1::ReadBarrierRequest barrier;
  barrier.mutable_renewal()->set_session_id(request.session_id());
  if (context.caller != nullptr) {
    barrier.mutable_renewal()->set_principal(context.caller->principal);
    barrier.mutable_renewal()->set_address(context.caller->address);
    barrier.mutable_renewal()->set_principal_alias(context.caller->principal_alias);
  }
  const uint64_t id = ++last_id_;
  if (!ports_.read_offsets.SendBarrier(std::move(barrier), [this, id](Now, const auto& response) {
        OnLeaderAnswer(id, response);
      })) {
    return false;
  }
  forwarded_.emplace(id, done);
  return true;
}

void SessionRenewals::OnLeaderAnswer(uint64_t id,
                                     const absl::StatusOr<v1::ReadBarrierResponse>& response) {
  auto waiting = forwarded_.extract(id);
  if (waiting.empty() || ports_.serving_state.has_failed()) {
    return;
  }
  const bool is_answered = response.ok() && response->has_renewal();
  if (is_answered && response->renewal().code() == 0) {
    waiting.mapped()(v1::RenewSessionResponse());
  } else if (is_answered &&
             ParseErrorReason(response->renewal().reason()) == ErrorReason::SESSION_EXPIRED) {
    waiting.mapped()(MakeError(ErrorReason::SESSION_EXPIRED, response->renewal().message()));
  } else {
    // This includes a denial: the leader may know from the client's certificate that it is a
    // super-user, which is not forwarded.
    waiting.mapped()(ports_.serving_state.NotLeader());
  }
}

void SessionRenewals::Stop() {
  for (const auto& [id, done] : std::exchange(forwarded_, {})) {
    done(ServingState::ShuttingDown());
  }
}

}  // namespace kvorum
