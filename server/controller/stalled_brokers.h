#pragma once

#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/controller/broker_sessions.h"

// The rules for a broker that sends heartbeats, but has rejected a record or applies no more
// metadata (metadata rule B18).
namespace kvorum::controller {

// Returns the record that updates the list of stalled brokers after a report of `broker`, if the
// list changes. A broker leaves the list when it reports another offset.
std::vector<v1::MetadataRecord> UpdateStalledBrokers(const MetadataImage& image,
                                                     const BrokerSessions& sessions,
                                                     BrokerId broker);

// Returns true if a gRPC broker has been stalled for a session, and fencing it is likely to help
// and cannot take a partition offline. EarlyFencing checks Kafka brokers by their fetches instead.
bool ShouldFenceStalled(const MetadataImage& image, const BrokerSessions& sessions,
                        BrokerId broker);

}  // namespace kvorum::controller
