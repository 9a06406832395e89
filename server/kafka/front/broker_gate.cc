#include "server/kafka/front/broker_gate.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace kvorum::kafka {

std::optional<BrokerId> BrokerGate::BrokerOf(std::string_view client_id) {
  int32_t id = -1;
  const auto [end, error] = std::from_chars(client_id.begin(), client_id.end(), id);
  return end == client_id.end() && id >= 0 ? std::optional(BrokerId(id)) : std::nullopt;
}

void BrokerGate::OnFetch(BrokerId broker, bool is_accepted) {
  constexpr size_t kMaxUnregistered = 10'000;
  if (accepted_in_.size() > state_.image.brokers->brokers.size() + kMaxUnregistered) {
    std::erase_if(accepted_in_, [this](const auto& known) {
      return state_.image.brokers->Find(known.first) == nullptr;
    });
  }
  // A later refusal is that of a clone, and must not stop the original's writes.
  if (std::optional<Epoch>& epoch = accepted_in_[broker]; is_accepted) {
    epoch = state_.leader.epoch;
    next_deadline_ = waiters_.contains(broker) ? host_.now().now : next_deadline_;
  }
}

bool BrokerGate::MayBeBroker(BrokerId broker) const {
  return !state_.is_active() || accepted_in_.contains(broker) ||
         state_.image.brokers->Find(broker) != nullptr;
}

bool BrokerGate::IsAccepted(BrokerId broker) const {
  const auto found = accepted_in_.find(broker);
  return found != accepted_in_.end() && found->second == state_.leader.epoch;
}

void BrokerGate::Await(ConnectionId connection, BrokerId broker, std::function<void(bool)> done) {
  if (IsAccepted(broker) || !state_.is_leader()) {
    return done(IsAccepted(broker));
  }
  const TimePoint deadline = host_.now().now + kMaxWait;
  waiters_.emplace(broker, Waiter{connection, deadline, std::move(done)});
  next_deadline_ = std::min(next_deadline_, deadline);
}

void BrokerGate::OnClosed(ConnectionId connection) {
  std::erase_if(waiters_,
                [connection](const auto& one) { return one.second.connection == connection; });
}

void BrokerGate::Poll() {
  next_deadline_ = kNever;
  for (auto at = waiters_.begin(); at != waiters_.end();) {
    const bool is_accepted = IsAccepted(at->first);
    if (is_accepted || !state_.is_leader() || at->second.deadline <= host_.now().now) {
      waiters_.extract(at++).mapped().done(is_accepted);
    } else {
      next_deadline_ = std::min(next_deadline_, at->second.deadline);
      ++at;
    }
  }
}

}  // namespace kvorum::kafka
