#include "client/cpp/src/lease_state.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>

namespace kvorum::client {

std::optional<LeaseState::Renewal> LeaseState::Begin(PartitionTable& table, Time now) {
  table.LoseIfExpired(now);
  if (table.IsStuck(terms_.lease, now)) {
    return std::nullopt;
  }
  lease_end_ = lease_end_.value_or(now + terms_.lease);
  waiting_since_ = std::min(waiting_since_, now);
  Renewal renewal{.number = ++sent_count_, .sent = now};
  v1::ClaimPartitionsRequest& request = renewal.request;
  table.DeclinePreparationsBefore(now - terms_.prepare_timeout);
  table.Report(terms_.lease, now, request);
  *request.mutable_lease() =
      google::protobuf::util::TimeUtil::NanosecondsToDuration(terms_.lease.count());
  request.set_highest_token(highest_token_);
  request.mutable_progress()->set_is_stopping(is_stopping());
  if (now < release_at_) {
    request.mutable_topics()->Assign(terms_.topics.begin(), terms_.topics.end());
  }
  return renewal;
}

bool LeaseState::Apply(const Renewal& renewal, const v1::ClaimPartitionsResponse& response,
                       PartitionTable& table, Time now) {
  if (renewal.number <= applied_number_) {
    return false;
  }
  applied_number_ = renewal.number;
  last_wait_ = now - std::min(std::exchange(waiting_since_, Time::max()), renewal.sent);
  const v1::ClaimPartitionsRequest& request = renewal.request;
  const std::set<int64_t> revoked(response.revoked_tokens().begin(),
                                  response.revoked_tokens().end());
  const std::set<int64_t> releasing(response.releasing_tokens().begin(),
                                    response.releasing_tokens().end());
  table.LoseIfExpired(now);  // a late renewal must not revive a grant
  table.Acknowledge(request);
  std::set<int64_t> listed;
  for (const v1::PartitionClaim& claim : response.granted()) {
    listed.insert(claim.token());
    if (claim.token() > highest_token_) {
      highest_token_ = claim.token();
      if (!revoked.contains(claim.token())) {
        table.Add({claim.topic(), claim.partition_index(), claim.partition_count()}, claim.token());
      }
    }
  }
  const auto has_ended = [&](int64_t token) {
    return revoked.contains(token) && !releasing.contains(token);
  };
  table.EndClaims(has_ended);
  // If a grant arrived after the request was sent, the response covers it only by listing it again.
  table.LoseIf([&](const Shard& /*shard*/, int64_t token) {
    return has_ended(token) || (token > request.highest_token() && !listed.contains(token));
  });
  const bool has_released_some = table.SetRevoked(revoked, now) < revoked.size();
  table.SetIncoming(ToShards(response.incoming()), ToShards(response.standby()));
  // The remaining tenth allows for a controller whose clock runs faster than this one.
  table.SetValidUntil(renewal.sent + terms_.lease * 9 / 10);
  ready_until_ = response.is_fenced() ? Time::min() : table.valid_until();
  is_proven_ = response.is_proven();
  is_failing_ = response.is_failing();
  table.LoseIfExpired(now);
  lease_end_ = renewal.sent + terms_.lease;
  if (request.progress().is_stopping() && !response.is_handing_over()) {
    release_at_ = Time::min();
  }
  has_released_all_ = request.topics().empty() && revoked.empty();
  return has_released_some || has_released_all_ || table.CanPromote(now);
}

// A leader that has answered slowly is given more time, because a second call would only add to its
// queue.
LeaseState::Time LeaseState::Patience(Time now) const {
  const Time lease = terms_.lease;
  const Time usual =
      std::clamp<Time>(lease / 6, std::chrono::milliseconds(500), std::chrono::seconds(3));
  const bool is_outage = waiting_since_ <= now - lease;  // it is too late to save the lease
  return std::max({usual, std::min(2 * last_wait_, lease / 2), is_outage ? lease / 3 : Time()});
}

}  // namespace kvorum::client
