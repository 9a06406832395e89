#include "server/node/client_requests.h"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <variant>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/controller/balance_driver.h"
#include "server/metadata/thing_change.h"
#include "server/node/describe_quorum.h"

namespace kvorum {
namespace {

// A read times out this long before the call's deadline, so that the reply arrives in time.
constexpr Duration kReplyMargin = std::chrono::milliseconds(50);

}  // namespace

TimePoint ClientRequests::DeadlineOf(Now now, const RequestContext& context) const {
  return context.deadline == kNever ? now.now + default_timeout_ : context.deadline;
}

v1::Position ClientRequests::ToPosition(const OffsetAndEpoch& end) const {
  v1::Position position;
  position.set_generation(ports_.config.generation);
  position.set_epoch(end.epoch.value());
  position.set_offset(end.offset.value());
  return position;
}

template <typename Request>
AuthorizationResult ClientRequests::AuthorizeLocally(const Request& request,
                                                     const RequestContext& context) const {
  const AuthorizationContext grounds(*ports_.applier.image());
  if (ports_.serving_state.has_caught_up()) {
    return Authorize(ports_.access, grounds, context.caller, request);
  }
  // The ACLs may be incomplete, so a denial is not logged and the caller is told to retry.
  AccessPolicy unheard = ports_.access;
  unheard.observer = nullptr;
  AuthorizationResult decision = Authorize(unheard, grounds, context.caller, request);
  if (!decision.status.ok()) {
    decision.status =
        MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                  "this controller has not loaded the current ACLs yet; try again shortly");
  }
  return decision;
}

template <typename Request>
absl::Status ClientRequests::CheckMayAsk(const Request& request,
                                         const RequestContext& context) const {
  absl::Status status = ports_.serving_state.CheckCluster(request.cluster_id());
  status.Update(ports_.serving_state.CheckServes());
  status.Update(ports_.serving_state.CheckNotSuperseded());
  return status.ok() ? AuthorizeLocally(request, context).status : status;
}

template <typename T>
ClientRequests::Done<T> ClientRequests::WithHeader(Done<T> done) const {
  return [this, done = std::move(done)](absl::StatusOr<T> reply) {
    // The header can already have the position and the progress of a write.
    const auto add = [this](auto& response) {
      v1::ResponseHeader header = ports_.serving_state.MakeHeader();
      KVORUM_MUTANT(PositionOfReply, response.mutable_header()->clear_applied());
      header.MergeFrom(response.header());
      *response.mutable_header() = std::move(header);
    };
    if constexpr (requires { reply->mutable_header(); }) {
      if (reply.ok()) {
        add(*reply);
      }
    } else if (reply.ok()) {
      std::visit(add, *reply);
    }
    done(std::move(reply));
  };
}

void ClientRequests::HandleCommand(Now now, controller::Command command,
                                   const RequestContext& context,
                                   Done<controller::CommandReply> done) {
  if (absl::Status status = ports_.serving_state.CheckLeads(controller::ClusterIdOf(command));
      !status.ok()) {
    done(std::move(status));
    return;
  }
  ports_.controller.HandleCommand(now, command, context, WithHeader(std::move(done)));
}

void ClientRequests::HandleAwaitApplied(Now now, const v1::AwaitAppliedRequest& request,
                                        const RequestContext& context,
                                        Done<v1::AwaitAppliedResponse> done) {
  absl::Status status = ports_.serving_state.CheckLeads(request.cluster_id());
  const absl::StatusOr<controller::AppliedWait> wait = controller::ParseAppliedWait(request);
  const AuthorizationResult decision = AuthorizeLocally(request, context);
  status.Update(decision.status);
  status.Update(wait.status());
  if (!status.ok()) {
    done(std::move(status));
    return;
  }
  auto reply = controller::WithPropagation(v1::AwaitAppliedResponse(), decision.hides_brokers,
                                           WithHeader(std::move(done)));
  // A deposed leader lacks its successor's writes, and must not call them lost.
  if (status = ports_.serving_state.CheckIsOnLog(request.position()); !status.ok()) {
    ports_.controller.Refuse(now, std::move(status), context, std::move(reply));
  } else {
    ports_.controller.AwaitApplied(now, request.position(), *wait, context, std::move(reply));
  }
}

void ClientRequests::HandleQuery(Now now, controller::Query query, const RequestContext& context,
                                 Done<controller::QueryReply> done) {
  RequestContext until = context;
  until.deadline =
      context.deadline == kNever ? DeadlineOf(now, context) : context.deadline - kReplyMargin;
  ports_.reads.Answer(now, std::move(query), until, std::move(done));
}

void ClientRequests::HandleBrokerReport(Now now, controller::BrokerReport report,
                                        const RequestContext& context,
                                        Done<controller::BrokerReportReply> done) {
  const std::string& cluster_id = controller::ClusterIdOf(report);
  absl::Status status = ports_.serving_state.CheckLeads(cluster_id);
  if (status.ok()) {
    ports_.controller.HandleBrokerReport(now, report, context, WithHeader(std::move(done)));
    return;
  }
  bool is_resting = ports_.controller.is_active() && ports_.serving_state.MustRest();
  KVORUM_MUTANT(RefusalIsSilence, is_resting = false);
  if (ports_.serving_state.CheckCluster(cluster_id).ok() && is_resting) {
    ports_.controller.NoteRefusedReport(now, report, context);
  }
  done(std::move(status));
}

void ClientRequests::HandleRenewSession(Now now, const v1::RenewSessionRequest& request,
                                        const RequestContext& context,
                                        Done<v1::RenewSessionResponse> done) {
  if (absl::Status status = ports_.serving_state.CheckCluster(request.cluster_id()); !status.ok()) {
    done(std::move(status));
    return;
  }
  renewals_.Renew(now, request, context, WithHeader(std::move(done)));
}

void ClientRequests::HandleAcquireLock(Now now, const v1::AcquireLockRequest& request,
                                       const RequestContext& context,
                                       Done<v1::AcquireLockResponse> done) {
  if (absl::Status status = ports_.serving_state.CheckLeads(request.cluster_id()); !status.ok()) {
    done(std::move(status));
    return;
  }
  ports_.controller.HandleAcquireLock(now, request, context, WithHeader(std::move(done)));
}

void ClientRequests::HandleHoldSession(Now now, const v1::HoldSessionRequest& request,
                                       controller::HoldId hold, const RequestContext& context,
                                       Done<v1::HoldSessionResponse> done) {
  if (absl::Status status = ports_.serving_state.CheckLeads(request.cluster_id()); !status.ok()) {
    done(std::move(status));
    return;
  }
  ports_.controller.HandleHoldSession(now, request, hold, context, WithHeader(std::move(done)));
}

void ClientRequests::HandleHoldEnded(Now now, controller::HoldId hold, controller::HoldEnd how) {
  if (!ports_.serving_state.has_failed()) {
    ports_.controller.OnHoldEnded(now, hold, how);
  }
}

v1::DescribeQuorumResponse ClientRequests::DescribeOwnQuorum(Now now) const {
  v1::DescribeQuorumResponse quorum = DescribeQuorum(ports_.core.Describe(), ports_.peers, now.now);
  quorum.set_active_controller(ports_.controller.is_active());
  quorum.set_process_id(ports_.config.start);
  ports_.promotions.DescribeLists(ports_.core, ports_.peers, ports_.applier.image()->kafka(),
                                  quorum);
  return quorum;
}

void ClientRequests::HandleReadQuorum(Now now, Done<v1::DescribeQuorumResponse> done) {
  WithHeader(std::move(done))(DescribeOwnQuorum(now));
}

void ClientRequests::HandleDescribeQuorum(Now now, const v1::DescribeQuorumRequest& request,
                                          const RequestContext& context,
                                          Done<v1::DescribeQuorumResponse> done) {
  absl::Status status = ports_.serving_state.CheckCluster(request.cluster_id());
  status.Update(AuthorizeLocally(request, context).status);
  if (!status.ok()) {
    done(std::move(status));
    return;
  }
  v1::DescribeQuorumResponse response = DescribeOwnQuorum(now);
  response.set_state_hash(fmt::format("{:016x}", ports_.applier.image()->StateHash()));
  const MetadataImage& image = *ports_.applier.image();
  const uint64_t generation = ports_.controller.generation();
  AccessPolicy unlogged = ports_.access;  // omitting a field is not a refusal
  unlogged.observer = nullptr;
  const bool may_describe =
      Authorize(unlogged, AuthorizationContext(image), context.caller, v1::ListBrokersRequest())
          .status.ok();
  *response.mutable_generation_summary() = SummarizeGeneration(image, generation, may_describe);
  if (const BrokerLiveness* liveness = ports_.controller.liveness();
      liveness != nullptr && may_describe) {
    *response.mutable_data_plane() = DescribeDataPlane(image, *liveness, generation);
    ports_.controller.DescribeDuties(now, image, *response.mutable_data_plane());
    if (const auto& balance = ports_.controller.balance().status()) {
      *response.mutable_data_plane()->mutable_healing_lacks_sizes_of() =
          balance->healing_lacks_sizes_of();
    }
  }
  WithHeader(std::move(done))(std::move(response));
}

void ClientRequests::HandleDescribeCluster(Now, const v1::DescribeClusterRequest& request,
                                           const RequestContext& context,
                                           Done<v1::DescribeClusterResponse> done) {
  absl::Status status = ports_.serving_state.CheckCluster(request.cluster_id());
  status.Update(AuthorizeLocally(request, context).status);
  if (!status.ok()) {
    done(std::move(status));
    return;
  }
  WithHeader(std::move(done))(DescribeCluster(ports_.core.Describe(), ports_.peers));
}

void ClientRequests::HandleQuorumChange(Now now, const QuorumCommand& command,
                                        const RequestContext& context, Done<QuorumReply> done) {
  absl::Status status = ports_.serving_state.CheckLeads(controller::ClusterIdOf(command));
  if (status.ok()) {
    status = std::visit(
        [&](const auto& request) { return AuthorizeLocally(request, context).status; }, command);
  }
  if (!status.ok()) {
    done(std::move(status));
    return;
  }
  ChangeQuorum(now, command, context, ToLogText(context.caller.get()), std::move(done));
}

void ClientRequests::HandleTriggerSnapshot(Now now, const v1::TriggerSnapshotRequest& request,
                                           const RequestContext& context,
                                           Done<v1::TriggerSnapshotResponse> done) {
  if (absl::Status status = CheckMayAsk(request, context); !status.ok()) {
    done(std::move(status));
    return;
  }
  ports_.snapshots.Make(
      now, ports_.applier.image(), ports_.applier.chain_hash(),
      [this, done = WithHeader(std::move(done))](const absl::StatusOr<SnapshotManifest>& made) {
        if (!made.ok() || ports_.serving_state.has_failed()) {
          done(made.ok() ? ServingState::ShuttingDown() : made.status());
          return;
        }
        v1::TriggerSnapshotResponse response;
        *response.mutable_end() = ToPosition({made->id.offset, made->id.epoch});
        response.set_size_bytes(made->size_bytes);
        response.set_state_hash(fmt::format("{:016x}", made->state_hash));
        done(std::move(response));
      });
}

void ClientRequests::HandleDigestMetadata(Now, const v1::DigestMetadataRequest& request,
                                          const RequestContext& context,
                                          Done<v1::DigestMetadataResponse> done) {
  if (absl::Status status = CheckMayAsk(request, context); !status.ok()) {
    done(std::move(status));
    return;
  }
  ports_.digests.Make(
      [this, done = WithHeader(std::move(done))](const absl::StatusOr<ContentDigest>& made) {
        if (!made.ok()) {
          done(made.status());
          return;
        }
        v1::DigestMetadataResponse response;
        *response.mutable_position() = ToPosition(made->of.position());
        response.set_digest(made->value);
        done(std::move(response));
      });
}

void ClientRequests::WhenNewEnough(Now now, const std::string& cluster_id,
                                   const v1::ReadOptions& options, const RequestContext& context,
                                   Done<controller::QueryReply> go_on) {
  // Any read waits for the requested consistency, so this issues a cheap one.
  v1::DescribeFeaturesRequest read;
  read.set_cluster_id(cluster_id);
  *read.mutable_options() = options;
  ports_.reads.Answer(now, std::move(read), context, std::move(go_on));
}

void ClientRequests::HandleListCommits(Now now, const v1::ListCommitsRequest& request,
                                       const RequestContext& context,
                                       Done<v1::ListCommitsResponse> done) {
  RequestContext until = context;
  until.deadline = DeadlineOf(now, context) - kReplyMargin;
  WhenNewEnough(now, request.cluster_id(), request.options(), until,
                [this, request, until,
                 done = std::move(done)](const absl::StatusOr<controller::QueryReply>& reply) {
                  absl::Status status = reply.status();
                  if (status.ok()) {
                    status = AuthorizeLocally(request, until).status;
                  }
                  if (status.ok()) {
                    ports_.history.List(request, until, done);
                  } else {
                    done(std::move(status));
                  }
                });
}

void ClientRequests::HandleFindPosition(Now now, const v1::FindPositionRequest& request,
                                        const RequestContext& context,
                                        Done<v1::FindPositionResponse> done) {
  RequestContext until = context;
  until.deadline = DeadlineOf(now, context) - kReplyMargin;
  const auto reply =
      [this, done = WithHeader(std::move(done))](const absl::StatusOr<OffsetAndEpoch>& start) {
        if (!start.ok()) {
          return done(start.status());
        }
        v1::FindPositionResponse response;
        *response.mutable_position() = ToPosition(*start);
        done(std::move(response));
      };
  ports_.reads.AwaitCommitted(now, until, [this, request, until, reply](absl::Status status) {
    status.Update(CheckMayAsk(request, until));
    if (!status.ok()) {
      return reply(status);
    }
    ports_.history.FindStart(Offset(request.offset()), until, reply);
  });
}

void ClientRequests::HandleReadImage(Now now, Done<std::shared_ptr<const MetadataImage>> done) {
  const RequestContext context{.deadline = now.now + default_timeout_ - kReplyMargin};
  ports_.reads.AwaitCommitted(now, context, [this, done = std::move(done)](absl::Status status) {
    status.Update(ports_.serving_state.CheckServes());
    status.Update(ports_.serving_state.CheckNotSuperseded());
    if (status.ok()) {
      done(ports_.applier.image());
    } else {
      done(std::move(status));
    }
  });
}

v1::BackupHead ClientRequests::HeadOfBackup(Now now, const MetadataImage& image) const {
  v1::BackupHead head;
  head.set_cluster_id(ports_.config.cluster_id);
  *head.mutable_end() = ToPosition(image.provenance().position());
  head.set_metadata_level(image.features().metadata_level());
  head.set_last_append_time_ms(image.provenance().append_time_ms);
  head.set_made_ms(now.wall_ms);
  head.set_node_id(ports_.config.self.node_id.value());
  head.set_state_hash(image.StateHash());
  return head;
}

BackupSource ClientRequests::SourceOfBackup(Now now,
                                            const std::shared_ptr<const MetadataImage>& image,
                                            const RequestContext& context) {
  const auto saved = ImageForBackup(image);
  return {HeadOfBackup(now, *saved), saved, downloads_.Add(context.caller)};
}

void ClientRequests::DownloadWholeLog(Now now, const v1::DownloadBackupRequest& request,
                                      const RequestContext& context, Done<BackupSource> done) {
  const ServingState& state = ports_.serving_state;
  absl::Status status = state.CheckCluster(request.cluster_id());
  if (!state.is_directory_deleted()) {
    status.Update(state.CheckServes());
  }
  // An operator saves both of two rival histories before choosing one, also the one without a
  // leader.
  if (!ports_.core.yielded_to().has_value() && !ports_.core.has_heard_rival(TimePoint::min())) {
    status.Update(state.CheckNotSuperseded());
  }
  if (!status.ok()) {
    done(std::move(status));
    return;
  }
  ports_.log_end_image.Build([=, this, done = std::move(done)](const auto& image) {
    // After a restart, the committed image lacks the ACLs that are only in the log.
    const absl::Status allowed =
        image.ok()
            ? Authorize(ports_.access, AuthorizationContext(**image), context.caller, request)
                  .status
            : image.status();
    allowed.ok() ? done(SourceOfBackup(now, *image, context)) : done(allowed);
  });
}

void ClientRequests::HandleDownloadBackup(Now now, const v1::DownloadBackupRequest& request,
                                          const RequestContext& context, Done<BackupSource> done) {
  const v1::ReadOptions& options = request.options();
  // After a disaster, the end of the log can hold acknowledged writes whose commit this node has
  // not learned of. A restarted node knows only its snapshot to be committed.
  if (options.consistency() == v1::CONSISTENCY_LOCAL && !options.has_min_position() &&
      ports_.core.log_end_offset() > Offset(0) && !ports_.serving_state.IsActiveController()) {
    DownloadWholeLog(now, request, context, std::move(done));
    return;
  }
  const auto give = [=, this, done = std::move(done)](absl::Status status) {
    status.Update(CheckMayAsk(request, context));
    status.ok() ? done(SourceOfBackup(now, ports_.applier.image(), context)) : done(status);
  };
  RequestContext until = context;
  until.deadline = DeadlineOf(now, context) - kReplyMargin;
  WhenNewEnough(
      now, request.cluster_id(), request.options(), until,
      [give](const absl::StatusOr<controller::QueryReply>& reply) { give(reply.status()); });
}

template <typename Request, typename Response>
void ClientRequests::AskBalanceDriver(
    Now now, const Request& request, const RequestContext& context, Done<Response> done,
    std::function<void(controller::BalanceDriver&, Done<Response>)> ask) {
  if (absl::Status status = ports_.serving_state.CheckLeads(request.cluster_id()); !status.ok()) {
    done(std::move(status));
    return;
  }
  RequestContext until = context;
  until.deadline = DeadlineOf(now, context);
  // The linearizable read keeps a deposed leader from saying that a broker can stop.
  WhenNewEnough(now, request.cluster_id(), {}, until,
                [this, request, context, ask = std::move(ask),
                 done = std::move(done)](const absl::StatusOr<controller::QueryReply>& reply) {
                  absl::Status status = reply.status();
                  status.Update(ports_.serving_state.CheckLeads(request.cluster_id()));
                  if (status.ok()) {
                    status = AuthorizeLocally(request, context).status;
                  }
                  if (status.ok()) {
                    ask(ports_.controller.balance(), WithHeader(done));
                  } else {
                    done(std::move(status));
                  }
                });
}

void ClientRequests::HandleDescribeBalance(Now now, const v1::DescribeBalanceRequest& request,
                                           const RequestContext& context,
                                           Done<v1::DescribeBalanceResponse> done) {
  AskBalanceDriver<v1::DescribeBalanceRequest, v1::DescribeBalanceResponse>(
      now, request, context, std::move(done), [now, request](auto& driver, auto reply) {
        driver.Describe(now, request, std::move(reply));
      });
}

void ClientRequests::HandleCheckStop(Now now, const v1::CheckStopRequest& request,
                                     const RequestContext& context,
                                     Done<v1::CheckStopResponse> done) {
  AskBalanceDriver<v1::CheckStopRequest, v1::CheckStopResponse>(
      now, request, context, std::move(done),
      [request](auto& driver, auto reply) { driver.CheckStop(request, std::move(reply)); });
}

void ClientRequests::HandleReportSizes(Now now, v1::ReportSizesRequest request,
                                       const RequestContext& context,
                                       Done<v1::ReportSizesResponse> done) {
  absl::Status status = ports_.serving_state.CheckLeads(request.cluster_id());
  if (status.ok()) {
    status = AuthorizeLocally(request, context).status;
  }
  if (status.ok()) {
    absl::StatusOr<BrokerSizes> sizes = BrokerSizes::Of(std::move(request));
    status = sizes.ok()
                 ? HandleBrokerSizes(now, std::make_shared<const BrokerSizes>(*std::move(sizes)))
                 : sizes.status();
  }
  if (status.ok()) {
    WithHeader(std::move(done))(v1::ReportSizesResponse());
  } else {
    done(std::move(status));
  }
}

absl::Status ClientRequests::HandleBrokerSizes(Now now, std::shared_ptr<const BrokerSizes> sizes) {
  return ports_.controller.is_active()
             ? ports_.controller.balance().NoteSizes(now, std::move(sizes))
             : ports_.serving_state.NotLeader();
}

}  // namespace kvorum
