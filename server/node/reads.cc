#include "server/node/reads.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/commands.h"
#include "server/commands/common/paging.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

// So many cheap reads are answered in the turn that makes them ready. The rest are queued.
constexpr size_t kMaxResumedPerTurn = 256;

const v1::ReadOptions& OptionsOf(const controller::Query& query) {
  return std::visit([](const auto& request) -> const v1::ReadOptions& { return request.options(); },
                    query);
}

// Returns the oldest position that the answer may reflect, or null if the query sets none.
const v1::Position* MinPositionOf(const controller::Query& query) {
  KVORUM_MUTANT(MinPositionIgnored, return nullptr);
  const v1::ReadOptions& options = OptionsOf(query);
  return options.has_min_position() ? &options.min_position() : nullptr;
}

template <typename Request>
concept IsList = requires(const Request& request) { request.page().page_token(); };

// Returns true if the answer includes soft state, which only the active controller has.
bool NeedsSoftState(const controller::Query& query) {
  return std::holds_alternative<v1::ListBrokersRequest>(query) ||
         std::holds_alternative<v1::GetBrokerRequest>(query);
}

bool IsCheap(const controller::Query& query) {
  return std::holds_alternative<v1::GetEntryRequest>(query) ||
         std::holds_alternative<v1::DescribeFeaturesRequest>(query);
}

}  // namespace

absl::Status Reads::CheckQuery(const controller::Query& query) const {
  KVORUM_RETURN_IF_ERROR(ports_.serving_state.CheckCluster(controller::ClusterIdOf(query)));
  const v1::ReadOptions& options = OptionsOf(query);
  KVORUM_RETURN_IF_ERROR(CheckReadOptions(options));
  KVORUM_RETURN_IF_ERROR(ports_.serving_state.CheckNotSuperseded());
  if (options.has_min_position()) {
    KVORUM_RETURN_IF_ERROR(ports_.serving_state.CheckIsPosition(options.min_position()));
  }
  return absl::OkStatus();
}

bool Reads::IsAhead(const controller::Query& query) const {
  const v1::Position* min = MinPositionOf(query);
  return min != nullptr && Offset(min->offset()) > ports_.applier.applied_end();
}

absl::Status Reads::CheckPermission(const AccessPolicy& policy, const Waiting& waiting) const {
  if (policy.authorization != Authorization::kOn &&
      !policy.Blocks(ports_.applier.image()->acls(), waiting.context.caller.get())) {
    return absl::OkStatus();
  }
  const AuthorizationContext state(*ports_.applier.image());
  return std::visit(
      [&](const auto& request) {
        return Authorize(policy, state, waiting.context.caller, request).status;
      },
      waiting.query);
}

void Reads::Answer(Now now, controller::Query query, const RequestContext& context, Done done) {
  Begin(now, {std::move(query), context, std::move(done)});
}

void Reads::AwaitCommitted(Now now, const RequestContext& context,
                           std::function<void(absl::Status)> done) {
  // The query only supplies the default options, and is never executed.
  Begin(now,
        {.query = v1::DescribeFeaturesRequest(),
         .context = context,
         .done = [done = std::move(done)](
                     const absl::StatusOr<controller::QueryReply>& reply) { done(reply.status()); },
         .only_waits = true});
}

void Reads::Begin(Now now, Waiting waiting) {
  if (absl::Status status = CheckQuery(waiting.query); !status.ok()) {
    waiting.done(std::move(status));
    return;
  }
  if (OptionsOf(waiting.query).consistency() == v1::CONSISTENCY_LOCAL) {
    if (!ports_.serving_state.has_caught_up()) {
      // After a restart nothing is known to be committed yet, so an empty answer would be wrong.
      waiting.done(
          MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                    "this controller does not yet know what is committed; try again shortly"));
      return;
    }
    AccessPolicy unlogged = ports_.access;
    unlogged.observer = nullptr;
    if (!IsAhead(waiting.query) || CheckPermission(unlogged, waiting).ok()) {
      AnswerAt(now, Offset(0), std::move(waiting));
      return;
    }
    // The permission may be in a commit that is not applied here yet, so catch up before refusing.
  } else if (!ports_.core.is_leader() && NeedsSoftState(waiting.query)) {
    waiting.done(ports_.serving_state.NotLeader());
    return;
  }
  ports_.offsets.Find(
      now, [this, read = std::move(waiting)](Now found, absl::StatusOr<Offset> offset) mutable {
        if (offset.ok()) {
          Resume(found, *offset, std::move(read));
        } else {
          read.done(offset.status());
        }
      });
}

void Reads::Resume(Now now, Offset offset, Waiting waiting) {
  if (std::exchange(turn_, now.now) != now.now) {
    resumed_in_turn_ = 0;
  }
  if (offset > ports_.applier.applied_end() ||
      (IsCheap(waiting.query) && ++resumed_in_turn_ <= kMaxResumedPerTurn)) {
    AnswerAt(now, offset, std::move(waiting));
    return;
  }
  const RequestContext context = waiting.context;
  ports_.host.Resume(now, context.owner(),
                     [this, offset, read = std::move(waiting)](Now later) mutable {
                       AnswerAt(later, offset, std::move(read));
                     });
}

void Reads::AnswerAt(Now now, Offset offset, Waiting waiting) {
  if (waiting.context.is_cancelled()) {
    waiting.done(CallCancelled());
  } else if (offset > ports_.applier.applied_end()) {
    Park(now, offset, std::move(waiting));
  } else if (!IsAhead(waiting.query)) {
    AnswerNow(now, waiting);
  } else if (absl::Status status = CheckPermission(ports_.access, waiting); !status.ok()) {
    waiting.done(std::move(status));  // the position may never come, so waiting needs permission
  } else {
    const Offset position(OptionsOf(waiting.query).min_position().offset());
    Park(now, position, std::move(waiting));
  }
}

void Reads::Park(Now now, Offset offset, Waiting waiting) {
  if (is_stopped_) {
    waiting.done(ServingState::ShuttingDown());
    return;
  }
  TimePoint& deadline = waiting.context.deadline;
  deadline = std::clamp<TimePoint>(deadline, now.now, now.now + controller::kMaxWaitTimeout);
  const Key key(offset, next_key_++);
  deadlines_.emplace(deadline, key);
  Cancellation::Watch watch(waiting.context.cancellation,
                            [this, key] { Unpark(key).done(CallCancelled()); });
  waiting_.emplace(key, Parked{std::move(waiting), std::move(watch)});
}

Reads::Waiting Reads::Unpark(Key key) {
  Waiting waiting = std::move(waiting_.extract(key).mapped().waiting);
  deadlines_.erase({waiting.context.deadline, key});
  return waiting;
}

void Reads::AnswerNow(Now now, const Waiting& waiting) {
  if (waiting.only_waits) {
    waiting.done(controller::QueryReply());
    return;
  }
  const v1::Position* min = MinPositionOf(waiting.query);
  // A position below the log start is covered by a snapshot, so it is certainly committed.
  if (min != nullptr && Offset(min->offset()) >= ports_.core.log_start_offset()) {
    absl::Status status = ports_.serving_state.CheckIsOnLog(*min);
    KVORUM_MUTANT(PositionUnchecked, status = absl::OkStatus());
    if (!status.ok()) {
      waiting.done(std::move(status));
      return;
    }
  }
  waiting.done(std::visit(
      [&](const auto& request) { return AnswerFromImage(now, request, waiting.context); },
      waiting.query));
}

template <typename Response>
void Reads::FinishPage(Now now, const v1::PageRequest& page,
                       std::shared_ptr<const MetadataImage> image, const RequestContext& call,
                       Response& response) {
  const OffsetAndEpoch at = image->provenance().position();
  response.mutable_header()->mutable_applied()->set_epoch(at.epoch.value());
  response.mutable_header()->mutable_applied()->set_offset(at.offset.value());
  if constexpr (std::is_same_v<Response, v1::ListEntriesResponse>) {
    if (response.has_state()) {
      *response.mutable_state()->mutable_position() = response.header().applied();
    }
  }
  const bool is_first = page.page_token().empty();
  if (const std::string next = response.page().next_page_token(); !next.empty()) {
    const size_t size =
        page.page_size() == 0 ? kDefaultPageItems : static_cast<size_t>(page.page_size());
    response.mutable_page()->set_next_page_token(
        pages_.Pin(now.now, std::move(image), next, call.owner(), {is_first, size}));
  } else if (!is_first) {
    pages_.Finish(at.offset);
  }
}

// The first page of a list uses the current image, and later pages use that same image.
template <typename Request>
absl::StatusOr<controller::QueryReply> Reads::AnswerFromImage(Now now, const Request& request,
                                                              const RequestContext& call) {
  const CallerPtr& caller = call.caller;
  const std::shared_ptr<const MetadataImage> newest = ports_.applier.image();
  std::shared_ptr<const MetadataImage> image = newest;
  std::optional<Request> unpinned;
  if constexpr (IsList<Request>) {
    if (!request.page().page_token().empty()) {
      unpinned = request;
      auto opened = pages_.Open(now.now, image, *unpinned->mutable_page()->mutable_page_token());
      if (absl::IsAborted(opened.status()) && IsForLeader(call)) {
        return ports_.serving_state.NotLeader();
      }
      KVORUM_ASSIGN_OR_RETURN(image, std::move(opened));
    }
    if (const OffsetAndEpoch at = image->provenance().position();
        request.options().has_min_position() &&
        request.options().min_position().offset() > at.offset.value()) {
      return MakeError(ErrorReason::INVALID_REQUEST,
                       fmt::format("options.min_position: the page_token belongs to a list at "
                                   "offset {}, which cannot reflect {}; restart the list",
                                   at.offset, request.options().min_position().offset()));
    }
  }
  // Later pages are also authorized with the current ACLs.
  AuthorizationResult decision =
      Authorize(ports_.access, AuthorizationContext(*newest, image->topics()), caller, request);
  KVORUM_MUTANT(ReadsUnjudged, decision = AuthorizationResult());
  KVORUM_RETURN_IF_ERROR(decision.status);
  std::optional<Authorizer> viewer;
  if (decision.hides_list) {
    viewer.emplace(newest->acls(), *caller);
  }
  v1::ResponseHeader header = ports_.serving_state.MakeHeader();
  const QueryContext context{
      *image,          ports_.controller.liveness(),      viewer.has_value() ? &*viewer : nullptr,
      &decision.items, ports_.controller.shard_reports(), header.committed().generation()};
  KVORUM_ASSIGN_OR_RETURN(auto response,
                          kvorum::Query(context, unpinned.has_value() ? *unpinned : request));
  *response.mutable_header() = std::move(header);
  if constexpr (IsList<Request>) {
    if (!response.page().next_page_token().empty() && image == newest && IsForLeader(call) &&
        request.options().consistency() != v1::CONSISTENCY_LOCAL) {
      return ports_.serving_state.NotLeader();
    }
    FinishPage(now, request.page(), std::move(image), call, response);
  }
  return controller::QueryReply(std::move(response));
}

bool Reads::IsForLeader(const RequestContext& call) const {
  return call.is_behind_proxy && !ports_.core.is_leader() &&
         ports_.core.heard_leader_id().has_value();
}

void Reads::OnApplied(Now now) {
  while (!waiting_.empty() && waiting_.begin()->first.first <= ports_.applier.applied_end()) {
    KVORUM_MUTANT(WaitUnanswered, break);
    const Key key = waiting_.begin()->first;
    Resume(now, key.first, Unpark(key));
  }
  pages_.OnApplied(now.now, *ports_.applier.image(), ports_.applier.applied_bytes());
}

void Reads::Expire(Now now) {
  const Offset applied = ports_.applier.applied_end();
  while (!deadlines_.empty() && deadlines_.begin()->first <= now.now) {
    const Key key = deadlines_.begin()->second;
    absl::Status status = MakeError(ErrorReason::POSITION_NOT_REACHED,
                                    fmt::format("the read needs offset {}, but this controller has "
                                                "applied only {}; retry, or use another controller",
                                                key.first, applied));
    SetErrorFact(status, "current_offset", std::to_string(applied.value()));
    Unpark(key).done(std::move(status));
  }
}

void Reads::Stop(Now now) {
  is_stopped_ = true;
  while (!waiting_.empty()) {
    Unpark(waiting_.begin()->first).done(ServingState::ShuttingDown());
  }
  ports_.offsets.FailBarriers(now, ServingState::ShuttingDown());
}

}  // namespace kvorum
