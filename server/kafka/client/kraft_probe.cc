#include "server/kafka/client/kraft_probe.h"

#include <fmt/format.h>

#include <atomic>

#include "server/base/status_macros.h"
#include "server/kafka/client/broker_connection.h"
#include "server/kafka/wire/cluster_messages.h"

namespace kvorum::kafka {
namespace {

// The oldest version that suffices, so that every supported release of Kafka answers.
struct ControllerClusterRequest : DescribeClusterRequest {
  static constexpr Api kApi{DescribeClusterRequest::kApi.key, "DescribeCluster", 1, 1};
};

absl::Status OpenAsController(BrokerConnection& connection, const HostPort& address,
                              const tls::Credentials& own) {
  v1::Endpoint endpoint;
  endpoint.set_host(address.host);
  endpoint.set_port(address.port);
  return connection.Open(endpoint, own);
}

}  // namespace

bool SpeaksKafka(const HostPort& address, const tls::Credentials& own) {
  const std::atomic<bool> is_stopped = false;
  BrokerConnection connection(is_stopped);
  return OpenAsController(connection, address, own).ok() &&
         connection.Call(ApiVersionsRequest(), /*version=*/0).ok();
}

absl::StatusOr<KraftLeader> AskKraftLeader(const HostPort& address, const std::string& cluster_id,
                                           const tls::Credentials& own) {
  constexpr int8_t kControllerEndpoints = 2;
  const std::atomic<bool> is_stopped = false;
  BrokerConnection connection(is_stopped);
  KVORUM_RETURN_IF_ERROR(OpenAsController(connection, address, own));
  ControllerClusterRequest describe;
  describe.endpoint_type = kControllerEndpoints;
  KVORUM_ASSIGN_OR_RETURN(const DescribeClusterResponse cluster, connection.Call(describe));
  if (cluster.error_code != 0 || cluster.cluster_id != cluster_id) {
    return absl::UnavailableError(
        cluster.error_code == 0 ? "it belongs to another cluster"
                                : fmt::format("DescribeCluster gave error {}", cluster.error_code));
  }
  KVORUM_ASSIGN_OR_RETURN(
      const DescribeQuorumResponse quorum,
      connection.Call(DescribeQuorumRequest{.topics = {{"__cluster_metadata", {{0}}}}}));
  if (quorum.error_code != 0 || quorum.topics.size() != 1 ||
      quorum.topics[0].partitions.size() != 1) {
    return absl::UnavailableError(fmt::format("DescribeQuorum gave error {}", quorum.error_code));
  }
  // A KRaft leader reports -1 until it has committed a record of its own epoch.
  const DescribeQuorumResponse::Partition& log = quorum.topics[0].partitions[0];
  if (log.error_code != 0 || log.high_watermark <= 0) {
    return absl::UnavailableError("it is not the active controller");
  }
  return KraftLeader{log.leader_id, log.leader_epoch, log.high_watermark};
}

}  // namespace kvorum::kafka
