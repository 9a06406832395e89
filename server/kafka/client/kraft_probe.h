#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/common/tls/stores.h"
#include "kvorum/v1/record.pb.h"
#include "server/config/host_port.h"

// Questions to a KRaft controller, with the credentials of a controller that was started from
// Kafka's properties. Each blocks for at most 5 seconds per address.
namespace kvorum::kafka {

// Returns true if a server at `address` speaks Kafka's protocol.
bool SpeaksKafka(const HostPort& address, const tls::Credentials& own);

// Returns true if the server at `address` is a KRaft controller, and false for Kvorum.
bool RunsKraft(const HostPort& address, const tls::Credentials& own);

struct KraftLeader {
  int32_t node_id = 0;
  int32_t epoch = 0;
  int64_t high_watermark = 0;  // includes a record of `epoch`
  // In a static quorum, they have no directory ids.
  std::vector<v1::KafkaVoter> voters = {};
};

// Returns the KRaft controller at one of `addresses` that leads the cluster `cluster_id` and has
// committed a record in its epoch. The error describes each address.
absl::StatusOr<KraftLeader> FindKraftLeader(const std::vector<HostPort>& addresses,
                                            const std::string& cluster_id,
                                            const tls::Credentials& own,
                                            const std::atomic<bool>& is_stopped = false);

}  // namespace kvorum::kafka
