#include "server/node/commit_history.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "server/base/errors.h"

namespace kvorum {
namespace {

constexpr size_t kMaxListings = 4;         // concurrent calls
constexpr size_t kStepBytes = 1 << 20;     // log bytes read by one storage task
constexpr size_t kListingBytes = 8 << 20;  // log bytes read by one call
constexpr size_t kAllBytes = std::numeric_limits<size_t>::max();

}  // namespace

struct CommitHistory::Listing {
  CommitSearch search;
  v1::ResponseHeader header;
  TimePoint deadline;
  Done done;
  Budget::Lease lease;
  size_t bytes = 0;  // scanned so far
  int64_t log_start_ms = 0;
  absl::Status status = absl::OkStatus();

  void Look(const std::vector<RecordBatch>& batches) {
    for (const RecordBatch& batch : batches) {
      bytes += batch.encoded_size();
    }
    status.Update(search.Look(batches));
  }
};

CommitHistory::CommitHistory(const Ports& ports, BudgetRegistry* budgets)
    : ports_(ports),
      listings_({"history_reads", "concurrent history requests", kMaxListings}, budgets) {}

void CommitHistory::List(const v1::ListCommitsRequest& request, const RequestContext& context,
                         Done done) {
  absl::StatusOr<CommitSearch> search = CommitSearch::Begin(request, ports_.applier.image());
  if (!search.ok()) {
    done(search.status());
    return;
  }
  absl::StatusOr<Budget::Lease> lease = listings_.Acquire(context.owner());
  if (!lease.ok()) {
    done(lease.status());
    return;
  }
  ReadOldest(std::make_shared<Listing>(Listing{.search = *std::move(search),
                                               .header = ports_.serving_state.MakeHeader(),
                                               .deadline = context.deadline,
                                               .done = std::move(done),
                                               .lease = *std::move(lease)}));
}

void CommitHistory::FindStart(Offset offset, const RequestContext& context,
                              const std::function<void(absl::StatusOr<OffsetAndEpoch>)>& done) {
  const auto finish = [this, done](Offset start) {
    const std::optional<Epoch> epoch = ports_.core.EpochBelow(start);
    if (epoch.has_value() && start <= ports_.applier.applied_end()) {
      return done(OffsetAndEpoch{start, *epoch});
    }
    done(MakeError(ErrorReason::POSITION_OUT_OF_RANGE,
                   fmt::format("the log reaches from {} to {}", ports_.core.log_start_offset(),
                               ports_.applier.applied_end())));
  };
  if (offset <= ports_.core.log_start_offset() || offset >= ports_.applier.applied_end()) {
    return finish(offset);
  }
  if (const std::vector<RecordBatch> newest = NotYetDurable(offset + 1); !newest.empty()) {
    return finish(newest.back().base_offset);
  }
  absl::StatusOr<Budget::Lease> acquired = listings_.Acquire(context.owner());
  if (!acquired.ok()) {
    return done(acquired.status());
  }
  const auto lease = std::make_shared<Budget::Lease>(*std::move(acquired));
  const LogRange last{.from = ports_.core.log_start_offset(),
                      .to = offset + 1,
                      .max_bytes = 1,
                      .is_from_end = true};
  ports_.storage.Read(
      last, [this, finish, lease](const absl::StatusOr<std::vector<RecordBatch>>& batches) {
        const Offset start =
            batches.ok() && !batches->empty() ? batches->back().base_offset : Offset(-1);
        ports_.host.Post([finish, lease, start](Now) {
          lease->Release();
          finish(start);
        });
      });
}

// Reads the oldest batch, whose time shows how far back the log reaches.
void CommitHistory::ReadOldest(const std::shared_ptr<Listing>& listing) {
  const LogRange oldest{ports_.core.log_start_offset(), ports_.core.durable_end_offset(), 1};
  ports_.storage.Read(oldest, [this, listing](absl::StatusOr<std::vector<RecordBatch>> batches) {
    if (batches.ok() && !batches->empty()) {
      listing->log_start_ms = batches->front().append_time_ms;
    }
    ports_.host.Post([this, listing](Now now) { Step(now, listing); });
  });
}

std::vector<RecordBatch> CommitHistory::NotYetDurable(Offset end) const {
  const Offset durable = ports_.core.durable_end_offset();
  std::optional<std::vector<RecordBatch>> batches;
  if (durable < end) {
    batches = ports_.recent.Read(durable, end, kAllBytes);
  }
  return std::move(batches).value_or(std::vector<RecordBatch>());
}

void CommitHistory::Step(Now now, const std::shared_ptr<Listing>& listing) {
  if (ports_.executor.failed()) {
    return;
  }
  const Offset start = ports_.core.log_start_offset();
  const Offset end = listing->search.next();
  if (!listing->status.ok() || listing->search.is_done() || end <= start ||
      listing->bytes >= kListingBytes || now.now >= listing->deadline ||
      ports_.serving_state.is_draining()) {
    Finish(*listing);
    return;
  }
  const LogRange range{.from = start,
                       .to = std::min(end, ports_.core.durable_end_offset()),
                       .max_bytes = kStepBytes,
                       .is_from_end = true};
  ports_.storage.Read(range, [this, listing, newest = NotYetDurable(end)](
                                 absl::StatusOr<std::vector<RecordBatch>> batches) {
    // Decoded here, off the loop.
    listing->Look(newest);
    if (batches.ok()) {
      listing->Look(*batches);
    } else if (!absl::IsNotFound(batches.status()) || newest.empty()) {
      listing->status.Update(batches.status());
    }
    ports_.host.Post([this, listing](Now later) { Step(later, listing); });
  });
}

void CommitHistory::Finish(Listing& listing) {
  listing.lease.Release();
  const Offset start = ports_.core.log_start_offset();
  // NotFound is expected if the next batches were deleted from the log in the meantime.
  if (!listing.status.ok() &&
      !(absl::IsNotFound(listing.status) && listing.search.next() <= start)) {
    listing.done(listing.status);
    return;
  }
  v1::ListCommitsResponse response = listing.search.Finish(start);
  *response.mutable_header() = std::move(listing.header);
  response.set_log_start_ms(listing.log_start_ms);
  listing.done(std::move(response));
}

}  // namespace kvorum
