#include "server/faults/fault_state.h"

namespace kvorum::faults {

std::shared_ptr<BrokerCheck> FaultState::Watch(int32_t broker_id) {
  const auto found = brokers.find(broker_id);
  return found != brokers.end() ? found->second : WatchAnew(broker_id, /*is_announced=*/false);
}

std::shared_ptr<BrokerCheck> FaultState::WatchAnew(int32_t broker_id, bool is_announced) {
  if (broker_id < 0) {
    return nullptr;
  }
  brokers.erase(broker_id);
  if (brokers.size() >= kMaxBrokers &&
      std::erase_if(brokers, [](const auto& broker) { return broker.second->has_ended(); }) == 0) {
    return nullptr;
  }
  return brokers[broker_id] = std::make_shared<BrokerCheck>(settings.session_timeout, is_announced);
}

bool FaultState::IsUnderWay(Kind kind) const { return step.has_value() && step->kind == kind; }

std::chrono::milliseconds FaultState::DelayAt(int32_t node) const {
  return IsUnderWay(Kind::kSlowNode) && step->node == node ? step->delay
                                                           : std::chrono::milliseconds::zero();
}

bool FaultState::LoseAnswer() {
  was_answer_lost = IsUnderWay(Kind::kLostAnswers) && !was_answer_lost;
  return was_answer_lost;
}

}  // namespace kvorum::faults
