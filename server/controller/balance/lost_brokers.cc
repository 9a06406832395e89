#include "server/controller/balance/lost_brokers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/commands/placement/served_topics.h"
#include "server/controller/balance/balance_status.h"

namespace kvorum::controller {
namespace {

// Returns why the failure of the `down` brokers is too large to heal, or an empty string. It may be
// a network partition, and the surviving disks may not hold the copies.
std::string WhyHealingWaits(const MetadataImage& image, const std::set<BrokerId>& down) {
  std::map<std::string_view, std::pair<int, int>> racks;  // (brokers, those that are down)
  size_t count = down.size();
  for (const auto& [id, broker] : image.brokers().brokers) {
    const bool is_down = down.contains(id);
    if (is_down || (!broker->is_fenced && !ServesOnlyExclusiveTopics(image, id))) {
      count += is_down ? 0 : 1;
      ++racks[broker->rack].first;
      racks[broker->rack].second += is_down ? 1 : 0;
    }
  }
  for (const auto& [rack, counts] : racks) {
    if (!rack.empty() && counts.first > 1 && counts.first == counts.second) {
      return fmt::format("all brokers of rack {} are down", rack);
    }
  }
  return down.size() > 1 && down.size() * 10 > count
             ? fmt::format("{} of {} brokers are down", down.size(), count)
             : "";
}

}  // namespace

std::set<BrokerId> FindLostBrokers(const BalanceInput& input, BalanceRound& round) {
  const MetadataImage& image = *input.image;
  const std::chrono::milliseconds delay(input.state.settings().heal_after_ms());
  const std::map<BrokerId, TimePoint> earlier = std::exchange(round.memory.last_alive, {});
  std::set<BrokerId> down;
  std::set<BrokerId> lost;
  for (const auto& [id, load] : image.topics().loads) {
    const Broker* broker = image.brokers().Find(id);
    if (delay.count() == 0 || (broker != nullptr && !broker->is_fenced) ||
        ServesOnlyExclusiveTopics(image, id)) {
      continue;
    }
    down.insert(id);
    TimePoint alive = earlier.contains(id) ? earlier.at(id) : input.now;
    if (const auto age = input.heartbeat_ages.find(id); age != input.heartbeat_ages.end()) {
      alive = std::max(alive, input.now - age->second);
    }
    round.memory.last_alive[id] = alive;
    if (image.brokers().removing.contains(id)) {
      continue;
    }
    if (broker != nullptr && broker->is_drained) {
      AddStatusLine(*round.status.mutable_notes(),
                    fmt::format("Broker {} is down, but is not healed because it is drained.", id));
    } else if (broker == nullptr || input.now - alive >= delay) {
      lost.insert(id);
    } else {
      AddStatusLine(*round.status.mutable_notes(),
                    fmt::format("Broker {} is down. Healing starts after {} s without a heartbeat.",
                                id, delay.count() / 1000));
    }
  }
  if (const std::string why = WhyHealingWaits(image, down); !lost.empty() && !why.empty()) {
    AddStatusLine(*round.status.mutable_problems(),
                  fmt::format("Healing waits because {}. Restart them, or move their replicas "
                              "with `kvorumctl broker remove`.",
                              why));
    lost.clear();
  }
  return lost;
}

}  // namespace kvorum::controller
