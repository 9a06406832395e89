#pragma once

#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/controller/broker_sessions.h"

namespace kvorum::controller {

// Returns the record that updates the list of stalled brokers after a heartbeat of `broker`,
// if the list changes. A broker leaves the list when it reports another offset. A gRPC broker is
// listed only if it `has_opted_in` to early fencing.
std::vector<v1::MetadataRecord> UpdateStalledBrokers(const MetadataImage& image,
                                                     const BrokerSessions& sessions,
                                                     BrokerId broker, bool has_opted_in);

}  // namespace kvorum::controller
