#include "server/kafka/front/failover_grace.h"

#include "server/controller/broker_supervisor.h"

namespace kvorum::kafka {

void FailoverGrace::Poll() {
  const TimePoint now = host_.now().now;
  const bool is_serving = state_.is_active() && state_.is_open();
  if (is_serving && epoch_ != state_.leader.epoch) {
    Begin();
  } else if (!is_serving || now >= end_) {
    missing_.clear();
    next_probe_ = kNever;
  } else if (now >= next_probe_) {
    next_probe_ = now + kProbeInterval;
    for (const auto& [id, endpoints] : missing_) {
      for (const v1::Endpoint& endpoint : endpoints) {
        host_.Probe(endpoint.host(), static_cast<uint16_t>(endpoint.port()),
                    [this, broker = id] { NoteAlive(broker); });
      }
    }
  }
}

void FailoverGrace::Begin() {
  epoch_ = state_.leader.epoch;
  end_ = host_.now().now + controller::kMaxFirstSession;
  next_probe_ = host_.now().now + kFirstProbe;
  missing_.clear();
  for (const auto& [id, broker] : state_.image.brokers->brokers) {
    if (!broker->is_fenced) {
      missing_[id] = broker->endpoints;
    }
  }
}

void FailoverGrace::NoteAlive(BrokerId broker) {
  if (missing_.contains(broker)) {
    backend_.NoteAlive(broker);
  }
}

}  // namespace kvorum::kafka
