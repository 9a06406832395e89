#pragma once

#include "kvorum/v1/overview.pb.h"
#include "server/commands/placement/served_topics.h"

namespace kvorum {

using ShownBroker = v1::GetOverviewResponse::Broker;

// The state that the metrics and the page give a broker. A drained broker counts as drained even
// after it has stopped: it was taken out on purpose, so it must raise no alert.
inline ShownBroker::State ShownStateOf(const MetadataImage& image, const Broker& broker) {
  if (broker.is_drained) {
    return ShownBroker::STATE_DRAINED;
  }
  if (broker.is_fenced) {
    return ServesOnlyExclusiveTopics(image, broker.id) ? ShownBroker::STATE_ABSENT
                                                       : ShownBroker::STATE_FENCED;
  }
  return broker.in_controlled_shutdown ? ShownBroker::STATE_STOPPING : ShownBroker::STATE_ACTIVE;
}

}  // namespace kvorum
