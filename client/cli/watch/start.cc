#include "client/cli/watch/start.h"

#include <fmt/format.h>

#include <optional>

#include "client/retry.h"
#include "kvorum/v1/stream.grpc.pb.h"

namespace kvorum::client::cli {
namespace {

// Controllers of earlier releases lack FindPosition.
Result<v1::Position> SearchHistory(const CommandContext& context, int64_t offset) {
  v1::ListCommitsRequest request;
  std::optional<v1::Position> start;
  do {
    const Result<v1::ListCommitsResponse> page = context.client->ListCommits(request);
    if (!page.ok()) {
      return page.error();
    }
    const v1::Position& end = page->header().applied();
    if (offset < page->log_start_offset() || offset > end.offset()) {
      return LocalError(grpc::StatusCode::NOT_FOUND,
                        fmt::format("--from {}: the log reaches from {} to {}", offset,
                                    page->log_start_offset(), end.offset()));
    }
    start = start.value_or(end);
    for (const v1::CommitSummary& commit : page->commits()) {  // newest first
      // A control commit has no metadata records, and may follow a different epoch.
      const auto kind = commit.changes().empty() ? v1::THING_KIND_LEADER : commit.changes(0).kind();
      if (kind != v1::THING_KIND_LEADER && kind != v1::THING_KIND_VOTERS) {
        start->set_offset(commit.offset());
        start->set_epoch(commit.epoch());
      }
      if (commit.offset() <= offset) {
        return *start;
      }
    }
    request.mutable_page()->set_page_token(page->page().next_page_token());
  } while (!request.page().page_token().empty());
  return *start;
}

}  // namespace

Result<v1::Position> FindWatchStart(const CommandContext& context, int64_t offset) {
  v1::FindPositionRequest request;
  request.set_offset(offset);
  const Result<v1::FindPositionResponse> found = context.client->FindPosition(request);
  if (found.ok()) {
    return found->position();
  }
  if (found.error().code == grpc::StatusCode::UNIMPLEMENTED) {
    return SearchHistory(context, offset);
  }
  return found.error().reason == v1::POSITION_OUT_OF_RANGE
             ? LocalError(grpc::StatusCode::NOT_FOUND,
                          fmt::format("--from {}: {}", offset, found.error().message))
             : found.error();
}

Result<uint64_t> FindFilterId(const CommandContext& context, const v1::SubscribeFilter& filter) {
  v1::SubscribeRequest request;
  *request.mutable_filter() = filter;
  v1::SubscribeResponse first;
  CallPlan plan;
  plan.kind = CallKind::kRead;
  plan.deadline = TimePoint::Steady::now() + context.timeout;
  const auto read_hello = [&](const std::shared_ptr<grpc::Channel>& channel,
                              grpc::ClientContext& call) {
    const auto stream = v1::MetadataStreamService::Stub(channel).Subscribe(&call, request);
    if (!stream->Read(&first)) {
      return stream->Finish();
    }
    call.TryCancel();
    return grpc::Status::OK;
  };
  if (const Result<std::string> answered = RunCall(*context.endpoints, plan, read_hello);
      !answered.ok()) {
    return answered.error();
  }
  return first.updates().empty() ? 0 : first.updates(0).hello().filter_id();
}

}  // namespace kvorum::client::cli
