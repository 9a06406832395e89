#include "client/entry_reads.h"

#include <utility>

namespace kvorum::client {

void AppendEntryPage(const v1::ListEntriesRequest& request, const v1::ListEntriesResponse& page,
                     v1::ListEntriesResponse& all) {
  all.mutable_entries()->MergeFrom(page.entries());
  all.mutable_prefixes()->MergeFrom(page.prefixes());
  all.set_count(all.count() + page.count());
  all.set_next_after(page.next_after());
  if (page.has_selection()) {
    *all.mutable_selection() = page.selection();
  }
  if (!page.has_state()) {
    all.clear_state();
  } else if (request.page().page_token().empty()) {
    *all.mutable_state() = page.state();
  } else if (all.has_state()) {
    // The pages have the same position, and their ranges are adjacent.
    v1::RangeState& state = *all.mutable_state();
    state.set_count(state.count() + page.state().count());
    if (request.selection().reverse()) {
      state.mutable_range()->set_start(page.state().range().start());
    } else {
      state.mutable_range()->set_end(page.state().range().end());
    }
  }
}

Result<EntryResults> GetAllEntries(ControllerClient& client, v1::GetEntriesRequest request) {
  EntryResults all;
  while (true) {
    Result<v1::GetEntriesResponse> answer = client.GetEntries(request);
    if (!answer.ok()) {
      return answer.error();
    }
    v1::GetEntriesResponse part = std::move(answer).value();
    const int count = part.results_size();
    if (count == 0 || count > request.names_size()) {
      return LocalError(grpc::StatusCode::INTERNAL,
                        "the controller's results do not match the requested keys");
    }
    if (all.is_atomic) {
      *all.response.mutable_header() = part.header();
    }
    for (v1::GetEntriesResponse::Result& result : *part.mutable_results()) {
      *all.response.add_results() = std::move(result);
    }
    request.mutable_names()->DeleteSubrange(0, count);
    if (request.names().empty()) {
      return all;
    }
    all.is_atomic = false;
  }
}

}  // namespace kvorum::client
