#pragma once

#include "kvorum/v1/overview.pb.h"
#include "server/metadata/brokers/brokers_image.h"

namespace kvorum {

using ShownBroker = v1::GetOverviewResponse::Broker;

// The state that the metrics and the page give a broker. A drained broker counts as drained even
// after it has stopped: it was taken out on purpose, so it must raise no alert.
inline ShownBroker::State ShownStateOf(const Broker& broker) {
  if (broker.is_drained) {
    return ShownBroker::STATE_DRAINED;
  }
  if (broker.is_fenced) {
    return ShownBroker::STATE_FENCED;
  }
  return broker.in_controlled_shutdown ? ShownBroker::STATE_STOPPING : ShownBroker::STATE_ACTIVE;
}

}  // namespace kvorum
