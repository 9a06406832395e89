#include "server/kafka/client/kraft_probe.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "server/base/errors.h"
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

// Fails unless the peer offers BeginQuorumEpoch, which no release of Kvorum does. Later answers on
// the same connection therefore come from KRaft.
absl::Status OpenToKraft(BrokerConnection& connection, const HostPort& address,
                         const tls::Credentials& own) {
  constexpr int16_t kBeginQuorumEpochKey = 53;
  KVORUM_RETURN_IF_ERROR(OpenAsController(connection, address, own));
  KVORUM_ASSIGN_OR_RETURN(const ApiVersionsResponse versions,
                          connection.Call(ApiVersionsRequest(), /*version=*/0));
  const auto found =
      std::ranges::find(versions.apis, kBeginQuorumEpochKey, &ApiVersionsResponse::ApiRange::key);
  return found != versions.apis.end() ? absl::OkStatus()
                                      : absl::UnavailableError("it does not run KRaft");
}

std::vector<v1::KafkaVoter> VotersIn(const DescribeQuorumResponse& quorum) {
  std::vector<v1::KafkaVoter> voters;
  for (const DescribeQuorumResponse::Replica& replica : quorum.topics[0].partitions[0].voters) {
    v1::KafkaVoter& voter = voters.emplace_back();
    voter.set_node_id(replica.id);
    voter.set_directory_id(replica.directory_id.is_zero() ? "" : replica.directory_id.ToBytes());
    // Kvorum supports only one controller listener.
    const auto node =
        std::ranges::find(quorum.nodes, replica.id, &DescribeQuorumResponse::Node::id);
    if (node != quorum.nodes.end() && !node->listeners.empty()) {
      voter.set_host(node->listeners.front().host);
      voter.set_port(node->listeners.front().port);
    }
  }
  return voters;
}

absl::StatusOr<KraftLeader> AskKraftLeader(const HostPort& address, const std::string& cluster_id,
                                           const tls::Credentials& own,
                                           const std::atomic<bool>& is_stopped) {
  constexpr int8_t kControllerEndpoints = 2;
  BrokerConnection connection(is_stopped);
  KVORUM_RETURN_IF_ERROR(OpenToKraft(connection, address, own));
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
  return KraftLeader{log.leader_id, log.leader_epoch, log.high_watermark, VotersIn(quorum)};
}

}  // namespace

bool SpeaksKafka(const HostPort& address, const tls::Credentials& own) {
  const std::atomic<bool> is_stopped = false;
  BrokerConnection connection(is_stopped);
  return OpenAsController(connection, address, own).ok() &&
         connection.Call(ApiVersionsRequest(), /*version=*/0).ok();
}

bool RunsKraft(const HostPort& address, const tls::Credentials& own) {
  const std::atomic<bool> is_stopped = false;
  BrokerConnection connection(is_stopped);
  return OpenToKraft(connection, address, own).ok();
}

absl::StatusOr<KraftLeader> FindKraftLeader(const std::vector<HostPort>& addresses,
                                            const std::string& cluster_id,
                                            const tls::Credentials& own,
                                            const std::atomic<bool>& is_stopped) {
  std::vector<std::string> problems;
  for (const HostPort& address : addresses) {
    absl::StatusOr<KraftLeader> leader = AskKraftLeader(address, cluster_id, own, is_stopped);
    if (leader.ok()) {
      return leader;
    }
    problems.push_back(fmt::format("{}: {}", address.ToString(), MessageOf(leader.status())));
  }
  return absl::UnavailableError(fmt::format("{}", fmt::join(problems, "; ")));
}

}  // namespace kvorum::kafka
