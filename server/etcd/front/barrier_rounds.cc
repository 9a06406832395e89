#include "server/etcd/front/barrier_rounds.h"

#include <iterator>
#include <utility>

#include "server/base/mutants.h"

namespace kvorum::etcd {

void BarrierRounds::Flush() {
  constexpr int kMaxLeasesPerRound = 5'000;
  if (is_busy_ || unsent_.empty()) {
    return;
  }
  v1::ReadBarrierRequest barrier;
  for (; !unsent_.empty() && barrier.leases_size() < kMaxLeasesPerRound; unsent_.pop_front()) {
    Request& request = unsent_.front();
    if (request.is_cancelled->is_set()) {
      continue;
    }
    if (request.lease.has_value()) {
      *barrier.add_leases() = *request.lease;
    }
    in_flight_.push_back(std::move(request));
  }
  if (!in_flight_.empty()) {
    is_busy_ = true;
    backend_.SendBarrier(kind_, std::move(barrier));
  }
}

bool BarrierRounds::OnFinished(const absl::StatusOr<v1::ReadBarrierResponse>& response,
                               Offset applied) {
  std::vector<Request> requests = std::exchange(in_flight_, {});
  if (!response.ok() || (kind_ == BarrierKind::kLeases &&
                         std::cmp_not_equal(response->leases_size(), requests.size()))) {
    unsent_.insert(unsent_.begin(), std::make_move_iterator(requests.begin()),
                   std::make_move_iterator(requests.end()));
    return false;
  }
  is_busy_ = false;
  KVORUM_MUTANT(ReadJoinsEarlierRound,
                for (; kind_ == BarrierKind::kRead && !unsent_.empty(); unsent_.pop_front())
                    requests.push_back(std::move(unsent_.front())));
  const Offset offset(response->read_offset());
  for (int i = 0; std::cmp_less(i, requests.size()); ++i) {
    Request& request = requests[i];
    const v1::LeaseAnswer& answer =
        request.lease.has_value() ? response->leases(i) : v1::LeaseAnswer::default_instance();
    if (request.waits_for_image && offset > applied) {
      unapplied_.push_back({offset, std::move(request), answer});
    } else if (!request.is_cancelled->is_set()) {
      request.done(answer);
    }
  }
  return true;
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
