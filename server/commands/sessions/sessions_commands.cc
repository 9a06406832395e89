#include "server/commands/sessions/sessions_commands.h"

#include <fmt/format.h>
#include <google/protobuf/util/time_util.h>

#include <string>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/common/live_session.h"
#include "server/commands/common/paging.h"
#include "server/commands/entries/entries_commands.h"
#include "server/commands/sessions/locks.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/restored_image.h"
#include "server/metadata/tenants/lock_wait.h"

namespace kvorum {
namespace {

constexpr std::chrono::seconds kMinSessionTtl{1};
constexpr std::chrono::seconds kMaxSessionTtl{3'600};
constexpr size_t kMaxSessionDescriptionBytes = 256;

absl::Status CheckSessionLimits(const CommandContext& context) {
  const SessionsImage& image = context.image.sessions();
  if (image.sessions.size() >= context.limits.max_sessions) {
    return MakeError(ErrorReason::LIMIT_EXCEEDED,
                     fmt::format("{} sessions are open, the limit of the cluster; close some first",
                                 image.sessions.size()));
  }
  const size_t count = image.CountOf(context.principal);
  if (!context.principal.empty() && count >= context.limits.max_sessions_per_principal) {
    return MakeError(
        ErrorReason::LIMIT_EXCEEDED,
        fmt::format("{} has {} sessions open, the limit for one principal; close some first",
                    context.principal, count));
  }
  return absl::OkStatus();
}

v1::SessionInfo DescribeSession(const MetadataImage& image, const v1::SessionRecord& session) {
  v1::SessionInfo info;
  info.set_session_id(session.session_id());
  *info.mutable_ttl() = google::protobuf::util::TimeUtil::MillisecondsToDuration(session.ttl_ms());
  info.set_description(session.description());
  info.set_principal(session.principal());
  info.set_entry_count(
      static_cast<int32_t>(image.entries().UsageOfSession(session.session_id()).count));
  info.set_is_waiting(IsWaiting(session));
  return info;
}

}  // namespace

std::vector<v1::MetadataRecord> EndSession(const MetadataImage& image,
                                           const v1::SessionRecord& session) {
  std::vector<v1::MetadataRecord> records;
  for (const StoredEntry* entry : image.entries().OfSession(session.session_id())) {
    records.push_back(RemovalOf(*entry));
  }
  records.emplace_back().mutable_remove_session()->set_session_id(session.session_id());
  return records;
}

absl::StatusOr<CommandResult<v1::OpenSessionResponse>> Execute(
    const CommandContext& context, const v1::OpenSessionRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const Duration ttl,
                          ParseDurationField("ttl", request.ttl(), kMinSessionTtl, kMaxSessionTtl));
  if (request.description().size() > kMaxSessionDescriptionBytes ||
      !IsPrintableUtf8(request.description())) {
    return InvalidRequest(fmt::format("description of {} bytes; give at most {} of printable UTF-8",
                                      request.description().size(), kMaxSessionDescriptionBytes));
  }
  KVORUM_RETURN_IF_ERROR(CheckSessionLimits(context));
  CommandResult<v1::OpenSessionResponse> result;
  v1::SessionRecord& session = *result.records.emplace_back().mutable_session();
  session.set_session_id(Uuid::FromRandom(context.random).ToString());
  session.set_ttl_ms(std::chrono::ceil<std::chrono::milliseconds>(ttl).count());
  session.set_description(request.description());
  session.set_principal(std::string(context.principal));
  session.set_generation(context.generation);
  result.response.set_session_id(session.session_id());
  if (auto bound = RaiseLongestTtl(context.image, context.generation, session.ttl_ms())) {
    result.records.push_back(*std::move(bound));
  }
  return result;
}

absl::StatusOr<CommandResult<v1::CloseSessionResponse>> Execute(
    const CommandContext& context, const v1::CloseSessionRequest& request) {
  CommandResult<v1::CloseSessionResponse> result;
  if (request.lost_sessions()) {
    if (!request.session_id().empty()) {
      return InvalidRequest("session_id and lost_sessions exclude each other; set one of them");
    }
    if (MayHaveLostLocks(context.image, context.generation) ||
        tenants::HasTenantOfOtherGeneration(context.image.tenants(), context.generation)) {
      result.records.push_back(EndLockWait(context));
      result.response.set_was_open(true);
    }
    return result;
  }
  KVORUM_RETURN_IF_ERROR(ValidateSessionId(request.session_id()));
  if (const v1::SessionRecord* session = context.image.sessions().Find(request.session_id())) {
    result.records = EndSession(context.image, *session);
    result.response.set_was_open(true);
  }
  return result;
}

absl::StatusOr<v1::ListSessionsResponse> Query(const QueryContext& context,
                                               const v1::ListSessionsRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(Page page, Page::Open(request.page(), "sessions"));
  const auto& sessions = context.image.sessions().sessions;
  v1::ListSessionsResponse response;
  for (auto next = sessions.upper_bound(Uuid::Parse(page.after()).value_or(Uuid()));
       next != sessions.end(); ++next) {
    v1::SessionInfo info = DescribeSession(context.image, *next->value);
    if (!page.Admit(info.ByteSizeLong())) {
      *response.mutable_page() = page.Continue(response.sessions().rbegin()->session_id());
      break;
    }
    *response.add_sessions() = std::move(info);
  }
  return response;
}

}  // namespace kvorum
