#include "client/cli/watch/start.h"

#include <fmt/format.h>

#include <optional>

namespace kvorum::client::cli {

Result<v1::Position> FindWatchStart(const CommandContext& context, int64_t offset) {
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

}  // namespace kvorum::client::cli
