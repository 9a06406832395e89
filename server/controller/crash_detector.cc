#include "server/controller/crash_detector.h"

#include <algorithm>

#include "server/base/mutants.h"
#include "server/metadata/topics/topic_settings.h"

namespace kvorum::controller {

void CrashDetector::Watch(BrokerId broker) {
  watches_.try_emplace(broker, Watched{.id = ++last_id_});
  OnHeartbeat(broker);
}

void CrashDetector::OnHeartbeat(BrokerId broker) {
  const auto watch = watches_.find(broker);
  if (probe_ && watch != watches_.end() && !watch->second.was_open && !watch->second.is_probing) {
    Probe(broker);
  }
}

void CrashDetector::OnDisconnected(TimePoint now, BrokerId broker) {
  if (const auto watch = watches_.find(broker); watch != watches_.end() && watch->second.was_open) {
    checks_[broker] = now + kSettleTime;
  }
}

void CrashDetector::HandleTimer(TimePoint now) {
  for (auto check = checks_.begin(); check != checks_.end();) {
    const auto [broker, due] = *check++;
    if (due > now) {
      continue;
    }
    checks_.erase(broker);
    if (IsWatched(broker)) {
      Probe(broker);
    }
  }
}

TimePoint CrashDetector::NextDeadline() const {
  TimePoint next = kNever;
  for (const auto& [broker, due] : checks_) {
    next = std::min(next, due);
  }
  return next;
}

void CrashDetector::Probe(BrokerId broker) {
  const Broker* registered = plan_.latest()->brokers().Find(broker);
  if (registered == nullptr) {
    return;
  }
  watches_.at(broker).is_probing = true;
  const auto done = [this, broker, epoch = registered->epoch, id = watches_.at(broker).id](
                        Now now, ProbedPort port) {
    if (!IsWatched(broker) || watches_.at(broker).id != id) {
      return;
    }
    Watched& watch = watches_.at(broker);
    watch.is_probing = false;
    watch.was_open |= port == ProbedPort::kOpen;
    KVORUM_MUTANT(OpenPortFenced, port = ProbedPort::kRefused);
    if (watch.was_open && port == ProbedPort::kRefused && IsSafeToFence(now.now, broker)) {
      next_fencing_ = now.now + session_timeout_;
      on_crash_(now.now, broker, epoch);
    }
  };
  probe_(registered->endpoints.front(), done);
}

bool CrashDetector::IsSafeToFence(TimePoint now, BrokerId broker) const {
  const MetadataImage& image = *plan_.latest();
  if (now < next_fencing_ || !image.brokers().IsActive(broker)) {
    return false;
  }
  // A proxy that stops looks like the death of every broker behind it.
  for (const auto& [id, watch] : watches_) {
    if (image.brokers().IsActive(id) && sessions_.IsKnownGone(id) != (id == broker)) {
      return false;
    }
  }
  bool risks_data = false;
  image.topics().VisitHostedBy(
      broker, {}, [&](const Topic& topic, int32_t /*index*/, const Partition& partition) {
        risks_data =
            partition.isr == BrokerList{broker} && WouldElectUncleanly(image, topic, partition);
        return !risks_data;
      });
  return !risks_data;
}

}  // namespace kvorum::controller
