#include "server/node/tenant_lease_queries.h"

#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/controller/tenant_duty.h"

namespace kvorum {

void TenantLeaseQueries::AskLeader(Now now, v1::ReadBarrierRequest request, const Done& done) {
  if (request.leases().empty()) {
    ports_.read_offsets.Find(now, [done](Now, const absl::StatusOr<Offset>& offset) {
      v1::ReadBarrierResponse response;
      response.set_read_offset(offset.value_or(Offset(0)).value());
      done(offset.ok() ? absl::StatusOr<v1::ReadBarrierResponse>(response) : offset.status());
    });
    return;
  }
  if (!ports_.core.is_leader()) {
    if (!ports_.read_offsets.SendBarrier(std::move(request),
                                         [done](Now, const auto& response) { done(response); })) {
      done(ports_.serving_state.NotLeader());
    }
    return;
  }
  KVORUM_MUTANT(TenantRenewalUnconfirmed, return AnswerLeases(now, request, {}, done));
  ExtendOnArrival(now, request);
  ports_.read_offsets.ConfirmLeadership(
      now, [this, request = std::move(request), done](Now confirmed, const auto& committed_end) {
        if (!committed_end.ok()) {
          done(committed_end.status());
          return;
        }
        v1::ReadBarrierResponse response;
        response.set_read_offset(committed_end->value());
        AnswerLeases(confirmed, request, std::move(response), done);
      });
}

// The round can take as long as a follower's sync. More time is safe even on a deposed leader.
void TenantLeaseQueries::ExtendOnArrival(Now now, const v1::ReadBarrierRequest& request) {
  KVORUM_MUTANT(TenantRenewalAwaitsRound, return);
  if (ports_.controller.IsActiveIn(ports_.core.epoch())) {
    ports_.controller.tenants().ExtendLeases(now, request);
  }
}

void TenantLeaseQueries::AnswerLeases(Now now, const v1::ReadBarrierRequest& request,
                                      v1::ReadBarrierResponse response, const Done& done) {
  if (ports_.controller.IsActiveIn(ports_.core.epoch()) &&
      response.header().error() == v1::RAFT_ERROR_NONE) {
    ports_.controller.tenants().HandleLeases(now, request, std::move(response), done);
  } else {
    done(MakeError(ErrorReason::NOT_CONTROLLER, "this controller cannot renew leases now"));
  }
}

void TenantLeaseQueries::AnswerBarrier(Now now, const v1::ReadBarrierRequest& request,
                                       const Done& done) {
  if (ports_.read_offsets.IsForThisReplica(request.header())) {
    ExtendOnArrival(now, request);
  }
  ports_.read_offsets.AnswerBarrier(
      now, request, [this, request, done](Now confirmed, v1::ReadBarrierResponse response) {
        AnswerLeases(confirmed, request, std::move(response), done);
      });
}

}  // namespace kvorum
