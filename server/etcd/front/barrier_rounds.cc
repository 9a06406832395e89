#include "server/etcd/front/barrier_rounds.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "server/base/mutants.h"

namespace kvorum::etcd {
namespace {

// Reads have no tenant here, because a round takes all of them.
TenantId OwnerOfRequest(const BarrierRounds::Request& request) {
  return request.lease.has_value() ? TenantId(request.lease->tenant_id()) : kNoTenant;
}

}  // namespace

void BarrierRounds::Add(Request request) {
  const TenantId owner = OwnerOfRequest(request);
  unsent_.Push(owner, std::move(request));
}

void BarrierRounds::Flush() {
  if (rounds_.empty()) {
    StartRound();
  }
  if (kind_ == BarrierKind::kLeases && !unsent_.empty() &&
      !std::exchange(is_round_scheduled_, true)) {
    host_.RunAfter(kMaxLeaseWait, [this] {
      is_round_scheduled_ = false;
      StartRound();
      Flush();
    });
  }
}

std::vector<BarrierRounds::Request> BarrierRounds::TakeUnsent() {
  std::vector<Request> requests;
  for (Work total; total < tenants::kRenewalsAllowance && unsent_.has_ready();) {
    auto [tenant, request] = unsent_.Pop().value();
    unsent_.Charge(tenant, request.work);
    if (!request.is_cancelled->is_set()) {
      total += request.work;
      requests.push_back(std::move(request));
    }
  }
  return requests;
}

void BarrierRounds::StartRound() {
  if (is_paused_) {
    return;
  }
  std::vector<Request> requests = TakeUnsent();
  v1::ReadBarrierRequest barrier;
  for (const Request& request : requests) {
    if (request.lease.has_value()) {
      *barrier.add_leases() = *request.lease;
    }
  }
  if (!requests.empty()) {
    rounds_.emplace(++last_round_, Round{.requests = std::move(requests)});
    backend_.SendBarrier({kind_, last_round_}, std::move(barrier));
  }
}

void BarrierRounds::OnFinished(const BarrierFinished& finished, Offset applied) {
  const auto round = rounds_.find(finished.id.round);
  if (round == rounds_.end()) {
    return;  // an earlier round has failed
  }
  if (!finished.response.ok() ||
      (kind_ == BarrierKind::kLeases &&
       std::cmp_not_equal(finished.response->leases_size(), round->second.requests.size()))) {
    return RetryFrom(finished.id.round);
  }
  round->second.response = *finished.response;
  while (!rounds_.empty()) {
    Round& first = rounds_.begin()->second;
    if (!first.response.has_value()) {
      return;
    }
    Answer(std::move(first.requests), *first.response, applied);
    rounds_.erase(rounds_.begin());
  }
}

void BarrierRounds::RetryFrom(uint64_t failed) {
  while (!rounds_.empty() && rounds_.rbegin()->first >= failed) {
    for (Request& request : std::views::reverse(rounds_.rbegin()->second.requests)) {
      const TenantId owner = OwnerOfRequest(request);
      unsent_.PushFront(owner, std::move(request));
    }
    rounds_.erase(std::prev(rounds_.end()));
  }
  if (!std::exchange(is_paused_, true)) {
    host_.RunAfter(kRetryPause, [this] {
      is_paused_ = false;
      Flush();
    });
  }
}

void BarrierRounds::Answer(std::vector<Request> requests, const v1::ReadBarrierResponse& response,
                           Offset applied) {
  KVORUM_MUTANT(ReadJoinsEarlierRound, if (kind_ == BarrierKind::kRead) std::ranges::move(
                                           TakeUnsent(), std::back_inserter(requests)));
  const Offset offset(response.read_offset());
  for (int i = 0; std::cmp_less(i, requests.size()); ++i) {
    Request& request = requests[i];
    const v1::LeaseAnswer& answer =
        request.lease.has_value() ? response.leases(i) : v1::LeaseAnswer::default_instance();
    if (request.waits_for_image && offset > applied) {
      unapplied_.push_back({offset, std::move(request), answer});
    } else if (!request.is_cancelled->is_set()) {
      request.done(answer);
    }
  }
}

void BarrierRounds::OnApplied(Offset applied) {
  while (!unapplied_.empty() && (unapplied_.front().offset <= applied ||
                                 unapplied_.front().request.is_cancelled->is_set())) {
    const Answered next = std::move(unapplied_.front());
    unapplied_.pop_front();
    if (!next.request.is_cancelled->is_set()) {
      next.request.done(next.answer);
    }
  }
}

}  // namespace kvorum::etcd
