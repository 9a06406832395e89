// The part of ActiveController that handles ClaimPartitions. A renewal has no request id, reason or
// wait for brokers, and does not wait for the writes of others (metadata rule X5).

#include <utility>

#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/controller/active_controller.h"
#include "server/metadata/metadata_level.h"

namespace kvorum::controller {

void ActiveController::Write(Now now, const Command& command,
                             const v1::ClaimPartitionsRequest& request,
                             const RequestContext& context, const DeferredReplies::Arrival& arrival,
                             Done<CommandReply> done) {
  absl::StatusOr<CommandReply> reply = RenewLease(now, command, request, context);
  if (reply.ok() && shards_.IsCommitted(BrokerEpoch(request.broker_epoch()))) {
    KVORUM_MUTANT(ServiceLeaseUnconfirmed, return done(std::move(reply)));
    replies_.SendConfirmed(std::move(reply), std::move(done));
  } else {
    replies_.Send(std::move(reply), arrival, std::move(done));
  }
}

absl::StatusOr<CommandReply> ActiveController::RenewLease(Now now, const Command& command,
                                                          const v1::ClaimPartitionsRequest& request,
                                                          const RequestContext& context) {
  KVORUM_RETURN_IF_ERROR(
      Authorize(config_.access, AuthorizationContext(*plan_.latest()), context.caller, request)
          .status);
  auto result = Execute(MakeContext(now, context.caller.get()), request);
  if (!result.ok()) {
    shards_.NoteRefusal(request, context.caller.get(), result.status());
    return result.status();
  }
  KVORUM_RETURN_IF_ERROR(
      CheckLevelAllows(result->records, plan_.latest()->features().metadata_level()));
  shards_.NoteCall(now.now, request, result->records);
  const bool has_records = !result->records.empty();
  if (has_records) {
    AppendForCommand(now, command, std::move(result->records), result->is_atomic);
    brokers_.OnRegistrationChanged(now, BrokerId(request.broker_id()));
  }
  shards_.NoteRenewal(now.now, request, result->response, has_records);
  return CommandReply(std::move(result->response));
}

}  // namespace kvorum::controller
