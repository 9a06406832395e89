#include "server/node/write_queue.h"

#include <algorithm>
#include <utility>

#include "server/base/background_free.h"

namespace kvorum {
namespace {

constexpr size_t kMaxWritesOfBatch = 1'000;
// The log is contended for this long after two tenants have written.
constexpr Duration kLogContentionTime = std::chrono::seconds(10);
// A tenant with a backlog then pauses for this multiple of its last round on each member, so that
// all members together mostly have at most one of its rounds in the log.
constexpr int kPausePerRound = 4;
constexpr Duration kMaxYield = std::chrono::milliseconds(400);

// Fails a write that was not sent. A whole queue of large transactions can end in one turn.
void DropUnsent(ForwardedWrite& write) {
  write.done(std::nullopt);
  DiscardInBackground(std::move(write.write));
}

}  // namespace

TimePoint WriteQueue::Flow::NextSend() const {
  const bool may_send =
      !queued.empty() && writes_in_flight < window && work_in_flight < tenants::kInFlightAllowance;
  return may_send ? resume_at : kNever;
}

void WriteQueue::Flow::EndFlight(const Write& write) {
  --writes_in_flight;
  work_in_flight -= write.work;
}

void WriteQueue::Add(Write write) { flows_[write.tenant].queued.push_back(std::move(write)); }

std::vector<WriteQueue::Write> WriteQueue::TakeBatch(TimePoint now) {
  for (const auto& [tenant, flow] : flows_) {
    if (flow.NextSend() <= now) {
      turns_.Push(tenant, {});
    }
  }
  std::vector<Write> batch;
  for (tenants::Work total; turns_.has_ready() && batch.size() < kMaxWritesOfBatch;) {
    const TenantId tenant = turns_.Pop().value().owner;
    Flow& flow = flows_.at(tenant);
    Write& write = flow.queued.front();
    if (!batch.empty() && total + write.work > tenants::kBatchAllowance) {
      turns_.Charge(tenant, tenants::kNoWork);
      break;
    }
    turns_.Charge(tenant, write.work);
    if (write.forwarded.is_cancelled != nullptr && write.forwarded.is_cancelled->is_set()) {
      DropUnsent(write.forwarded);
    } else {
      total += write.work;
      ++flow.writes_in_flight;
      flow.work_in_flight += write.work;
      batch.push_back(std::move(write));
    }
    flow.queued.pop_front();
    if (flow.NextSend() <= now) {
      turns_.Push(tenant, {});
    }
  }
  turns_.DropReady();
  return batch;
}

void WriteQueue::OnSettled(TimePoint now, const Write& write, Duration round) {
  Flow& flow = flows_.at(write.tenant);
  ++flow.window;
  if (now < contended_until_ && flow.work_in_flight >= tenants::kInFlightAllowance &&
      !flow.queued.empty()) {
    flow.resume_at = now + std::min(kPausePerRound * round, kMaxYield);
  }
  flow.EndFlight(write);
}

void WriteQueue::Return(Write write) {
  Flow& flow = flows_.at(write.tenant);
  flow.EndFlight(write);
  const auto at = std::ranges::lower_bound(flow.queued, write.deadline, {}, &Write::deadline);
  flow.queued.insert(at, std::move(write));
}

void WriteQueue::SlowDown(TimePoint now, std::span<const Write> batch) {
  std::map<TenantId, std::pair<size_t, size_t>> counts;  // of the executed writes, and of all
  for (const Write& write : batch) {
    auto& [executed, all] = counts[write.tenant];
    executed += write.forwarded.done ? 0 : 1;
    ++all;
  }
  for (const auto& [tenant, count] : counts) {
    if (count.first < count.second) {
      Flow& flow = flows_.at(tenant);
      // Another tenant can use up one batch, so only a repeated refusal causes a pause.
      if (count.first == 0 && flow.window == 1) {
        flow.resume_at = now + kPause;
      }
      flow.window = std::max<size_t>(count.first, 1);
    }
  }
}

void WriteQueue::OnContention(TimePoint now) { contended_until_ = now + kLogContentionTime; }

void WriteQueue::Expire(TimePoint now) {
  for (auto at = flows_.begin(); at != flows_.end();) {
    std::deque<Write>& queue = at->second.queued;
    for (; !queue.empty() && queue.front().deadline <= now; queue.pop_front()) {
      DropUnsent(queue.front().forwarded);
    }
    at = queue.empty() && at->second.writes_in_flight == 0 ? flows_.erase(at) : std::next(at);
  }
}

TimePoint WriteQueue::NextSend() const {
  TimePoint next = kNever;
  for (const auto& [tenant, flow] : flows_) {
    next = std::min(next, flow.NextSend());
  }
  return next;
}

TimePoint WriteQueue::NextExpiry() const {
  TimePoint next = kNever;
  for (const auto& [tenant, flow] : flows_) {
    next = std::min(next, flow.queued.empty() ? kNever : flow.queued.front().deadline);
  }
  return next;
}

}  // namespace kvorum
