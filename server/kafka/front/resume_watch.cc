#include "server/kafka/front/resume_watch.h"

namespace kvorum::kafka {

void ResumeWatch::Poll() {
  if (!is_watching()) {
    next_probe_ = kNever;
    return;
  }
  const TimePoint now = host_.now().now;
  if (next_probe_ != kNever && now < next_probe_) {
    return;
  }
  next_probe_ = now + kProbeInterval;
  for (const auto& [id, broker] : state_.image.brokers->brokers) {
    for (const v1::Endpoint& endpoint : broker->endpoints) {
      host_.Probe(endpoint.host(), static_cast<uint16_t>(endpoint.port()),
                  [this, probed = id] { NoteRunning(probed); });
    }
  }
}

void ResumeWatch::NoteRunning(BrokerId broker) {
  if (is_watching()) {
    backend_.NoteAlive(broker);
  }
}

}  // namespace kvorum::kafka
