#include "server/controller/broker_refusals.h"

#include <utility>

namespace kvorum::controller {

void BrokerRefusals::Note(TimePoint now, BrokerId broker, std::string reason, bool is_duplicate) {
  std::erase_if(refusals_, [now](const auto& entry) { return entry.second.last + kWindow <= now; });
  if (broker < BrokerId(0) || (refusals_.size() == kMaxBrokers && !refusals_.contains(broker))) {
    return;
  }
  Refusal& refusal = refusals_.try_emplace(broker, Refusal{.first = now}).first->second;
  refusal = {refusal.first, now, std::move(reason), is_duplicate};
}

bool BrokerRefusals::HasDuplicate(TimePoint now, BrokerId broker) const {
  const auto found = refusals_.find(broker);
  return found != refusals_.end() && found->second.is_duplicate &&
         found->second.last + kWindow > now;
}

std::map<BrokerId, std::string> BrokerRefusals::Reasons(TimePoint now) const {
  std::map<BrokerId, std::string> reasons;
  for (const auto& [broker, refusal] : refusals_) {
    if (refusal.last + kWindow > now && (!refusal.is_duplicate || IsLasting(refusal))) {
      reasons[broker] = refusal.reason;
    }
  }
  return reasons;
}

}  // namespace kvorum::controller
