#include "server/node/reads.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/metadata/commands.h"
#include "server/metadata/request_checks.h"

namespace kvorum {
namespace {

// Limits the reads that wait on this node for any reason.
constexpr size_t kMaxWaiting = 20'000;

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
concept IsList = requires(const Request& request) {
  request.page().page_token();
};

// Returns true if the answer includes soft state, which only the active controller has.
bool NeedsSoftState(const controller::Query& query) {
  return std::holds_alternative<v1::ListBrokersRequest>(query) ||
         std::holds_alternative<v1::GetBrokerRequest>(query);
}

}  // namespace

absl::Status Reads::CheckQuery(const controller::Query& query) const {
  KVORUM_RETURN_IF_ERROR(ports_.standing.CheckCluster(controller::ClusterIdOf(query)));
  const v1::ReadOptions& options = OptionsOf(query);
  KVORUM_RETURN_IF_ERROR(CheckReadOptions(options));
  KVORUM_RETURN_IF_ERROR(ports_.standing.CheckNotSuperseded());
  if (options.has_min_position()) {
    KVORUM_RETURN_IF_ERROR(ports_.standing.CheckIsPosition(options.min_position()));
  }
  if (waiting_.size() + ports_.offsets.at_barriers() >= kMaxWaiting) {
    return MakeError(
        ErrorReason::CLASS_SHED,
        fmt::format("this controller has reached its limit of {} waiting reads; try again later",
                    kMaxWaiting));
  }
  return absl::OkStatus();
}

void Reads::Answer(Now now, controller::Query query, const RequestContext& context, Done done) {
  if (absl::Status status = CheckQuery(query); !status.ok()) {
    done(std::move(status));
    return;
  }
  if (OptionsOf(query).consistency() == v1::CONSISTENCY_LOCAL) {
    if (ports_.standing.has_caught_up()) {
      AnswerAt(now, Offset(0), {std::move(query), context, std::move(done)});
    } else {
      // After a restart nothing is known to be committed yet, so an empty answer would be wrong.
      done(MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                     "this controller does not yet know what is committed; try again shortly"));
    }
    return;
  }
  if (!ports_.core.is_leader() && NeedsSoftState(query)) {
    done(ports_.standing.NotLeader());
    return;
  }
  ports_.offsets.Find(now, [this, waiting = Waiting{std::move(query), context, std::move(done)}](
                               Now found, absl::StatusOr<Offset> offset) mutable {
    if (offset.ok()) {
      AnswerAt(found, *offset, std::move(waiting));
    } else {
      waiting.done(offset.status());
    }
  });
}

void Reads::AnswerAt(Now now, Offset offset, Waiting waiting) {
  if (const v1::Position* min = MinPositionOf(waiting.query)) {
    offset = std::max(offset, Offset(min->offset()));
  }
  if (offset <= ports_.applier.applied_end()) {
    AnswerNow(now, waiting);
  } else if (is_stopped_) {
    waiting.done(ServingState::ShuttingDown());
  } else {
    next_deadline_ = std::min(next_deadline_, std::max(waiting.context.deadline, now.now));
    waiting_.emplace(offset, std::move(waiting));
  }
}

void Reads::AnswerNow(Now now, const Waiting& waiting) {
  const v1::Position* min = MinPositionOf(waiting.query);
  // A position below the log start is covered by a snapshot, so it is certainly committed.
  if (min != nullptr && Offset(min->offset()) >= ports_.core.log_start_offset()) {
    absl::Status status = ports_.standing.CheckIsOnLog(*min);
    KVORUM_MUTANT(PositionUnchecked, status = absl::OkStatus());
    if (!status.ok()) {
      waiting.done(std::move(status));
      return;
    }
  }
  waiting.done(std::visit(
      [&](const auto& request) { return AnswerFromImage(now, request, waiting.context.caller); },
      waiting.query));
}

// The first page of a list uses the current image, and later pages use that same image.
template <typename Request>
absl::StatusOr<controller::QueryReply> Reads::AnswerFromImage(Now now, const Request& request,
                                                              const CallerPtr& caller) {
  const std::shared_ptr<const MetadataImage> newest = ports_.applier.image();
  std::shared_ptr<const MetadataImage> image = newest;
  std::optional<Request> unpinned;
  if constexpr (IsList<Request>) {
    if (!request.page().page_token().empty()) {
      unpinned = request;
      KVORUM_ASSIGN_OR_RETURN(
          image, pages_.Open(now.now, image, *unpinned->mutable_page()->mutable_page_token()));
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
  AuthorizationResult judgement =
      Authorize(ports_.access, AuthorizationContext(*newest, image->topics()), caller, request);
  KVORUM_MUTANT(ReadsUnjudged, judgement = AuthorizationResult());
  KVORUM_RETURN_IF_ERROR(judgement.status);
  std::optional<Authorizer> viewer;
  if (judgement.hides_list) {
    viewer.emplace(newest->acls(), *caller);
  }
  const QueryContext context{*image, ports_.controller.liveness(),
                             viewer.has_value() ? &*viewer : nullptr, &judgement.items};
  KVORUM_ASSIGN_OR_RETURN(auto response,
                          kvorum::Query(context, unpinned.has_value() ? *unpinned : request));
  *response.mutable_header() = ports_.standing.MakeHeader();
  if constexpr (IsList<Request>) {
    const OffsetAndEpoch at = image->provenance().position();
    response.mutable_header()->mutable_applied()->set_epoch(at.epoch.value());
    response.mutable_header()->mutable_applied()->set_offset(at.offset.value());
    if (const std::string& next = response.page().next_page_token(); !next.empty()) {
      response.mutable_page()->set_next_page_token(
          pages_.Pin(now.now, std::move(image), std::string(next)));
    }
  }
  return controller::QueryReply(std::move(response));
}

void Reads::OnApplied(Now now) {
  while (!waiting_.empty() && waiting_.begin()->first <= ports_.applier.applied_end()) {
    KVORUM_MUTANT(WaitUnanswered, break);
    const Waiting waiting = std::move(waiting_.begin()->second);
    waiting_.erase(waiting_.begin());
    AnswerNow(now, waiting);
  }
  if (waiting_.empty()) {
    next_deadline_ = kNever;
  }
  pages_.Expire(now.now);
}

void Reads::Expire(Now now) {
  if (now.now < next_deadline_) {
    return;
  }
  next_deadline_ = kNever;
  const Offset applied = ports_.applier.applied_end();
  for (auto it = waiting_.begin(); it != waiting_.end();) {
    if (it->second.context.deadline > now.now) {
      next_deadline_ = std::min(next_deadline_, it->second.context.deadline);
      ++it;
      continue;
    }
    absl::Status status = MakeError(ErrorReason::POSITION_NOT_REACHED,
                                    fmt::format("the read needs offset {}, but this controller has "
                                                "applied only {}; retry, or use another controller",
                                                it->first, applied));
    SetErrorFact(status, "current_offset", std::to_string(applied.value()));
    const Waiting waiting = std::move(it->second);
    it = waiting_.erase(it);
    waiting.done(std::move(status));
  }
}

void Reads::Stop(Now now) {
  is_stopped_ = true;
  next_deadline_ = kNever;
  for (auto& [offset, waiting] : std::exchange(waiting_, {})) {
    waiting.done(ServingState::ShuttingDown());
  }
  ports_.offsets.FailBarriers(now, ServingState::ShuttingDown());
}

}  // namespace kvorum
