#include "server/node/delayed_fetch_responses.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace kvorum {

bool DelayedFetchResponses::Take(TimePoint now, int64_t capacity_bytes,
                                 raft::ResponseReceived& answer) {
  auto* fetch = std::get_if<raft::FetchResponse>(&answer.response);
  if (fetch == nullptr || fetch->header.error != raft::RaftError::kNone) {
    return false;
  }
  if (!fetch->batches.empty()) {
    // Leading control batches are kept, because no reads are served until an epoch's first record
    // commits.
    const auto first_left_out = std::ranges::find_if(fetch->batches, [&](const RecordBatch& batch) {
      capacity_bytes -= static_cast<int64_t>(batch.encoded_size());
      return capacity_bytes < 0 && !batch.is_control;
    });
    const bool is_any_taken = first_left_out != fetch->batches.begin();
    fetch->batches.erase(first_left_out, fetch->batches.end());
    if (is_any_taken) {
      return false;
    }
  } else if (!fetch->snapshot_id.has_value() || (capacity_bytes > 0 && now >= next_copy_)) {
    return false;
  }
  if (fetch->snapshot_id.has_value()) {
    // The leader could not compare its log with ours, so its high watermark may not apply to our
    // log.
    fetch->snapshot_id.reset();
    fetch->high_watermark.reset();
  }
  held_.push_back({now + delay_, std::move(answer)});
  return true;
}

std::optional<raft::ResponseReceived> DelayedFetchResponses::TakeDue(TimePoint now) {
  if (held_.empty() || held_.front().due > now) {
    return std::nullopt;
  }
  raft::ResponseReceived answer = std::move(held_.front().answer);
  held_.pop_front();
  return answer;
}

}  // namespace kvorum
