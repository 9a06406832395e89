#include "server/base/heartbeat.h"

#include <memory>
#include <utility>

#include "server/base/mutex.h"

namespace kvorum {
namespace {

struct Registry {
  Mutex mutex;
  std::vector<const Heartbeat*> heartbeats GUARDED_BY(mutex);
};

Registry& TheRegistry() {
  static auto* const registry = new Registry;  // never destroyed, because threads outlive main
  return *registry;
}

void ScheduleBeat(const std::shared_ptr<Heartbeat>& heartbeat, const LoopTimer& timer) {
  timer(kHeartbeatInterval, [heartbeat, timer] {
    heartbeat->Beat();
    ScheduleBeat(heartbeat, timer);
  });
}

}  // namespace

Heartbeat::Heartbeat(std::string name, ThreadKind kind) : name_(std::move(name)), kind_(kind) {
  Registry& registry = TheRegistry();
  const MutexLock lock(registry.mutex);
  registry.heartbeats.push_back(this);
}

Heartbeat::~Heartbeat() {
  Registry& registry = TheRegistry();
  const MutexLock lock(registry.mutex);
  std::erase(registry.heartbeats, this);
}

Heartbeat::Reading Heartbeat::Read() const {
  return {name_, kind_,
          std::chrono::steady_clock::now() - last_beat_.load(std::memory_order_relaxed)};
}

std::vector<Heartbeat::Reading> ListHeartbeats() {
  Registry& registry = TheRegistry();
  const MutexLock lock(registry.mutex);
  std::vector<Heartbeat::Reading> readings;
  readings.reserve(registry.heartbeats.size());
  for (const Heartbeat* heartbeat : registry.heartbeats) {
    readings.push_back(heartbeat->Read());
  }
  return readings;
}

void BeatOnTimer(std::string name, const LoopTimer& timer) {
  ScheduleBeat(std::make_shared<Heartbeat>(std::move(name), ThreadKind::kLoop), timer);
}

}  // namespace kvorum
