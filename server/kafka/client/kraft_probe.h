#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "client/common/tls/stores.h"
#include "server/config/host_port.h"

// Questions to a KRaft controller, with the credentials of a controller that was started from
// Kafka's properties. Both functions block for at most 5 seconds.
namespace kvorum::kafka {

// Returns true if a server at `address` speaks Kafka's protocol.
bool SpeaksKafka(const HostPort& address, const tls::Credentials& own);

struct KraftLeader {
  int32_t node_id = 0;
  int32_t epoch = 0;
  int64_t high_watermark = 0;  // includes a record of `epoch`
};

// Fails unless the controller at `address` leads the cluster `cluster_id` and has committed a
// record in its epoch.
absl::StatusOr<KraftLeader> AskKraftLeader(const HostPort& address, const std::string& cluster_id,
                                           const tls::Credentials& own);

}  // namespace kvorum::kafka
