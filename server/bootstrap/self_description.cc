#include "server/bootstrap/self_description.h"

#include <fmt/format.h>
#include <unistd.h>

#include <utility>

namespace kvorum {
namespace {

v1::ClusterVoter ToProto(const InitialVoter& voter) {
  v1::ClusterVoter out;
  out.set_node_id(voter.key.node_id.value());
  out.set_directory_id(voter.key.directory_id.ToString());
  out.mutable_controller_endpoint()->set_host(voter.host);
  out.mutable_controller_endpoint()->set_port(voter.port);
  return out;
}

}  // namespace

v1::DescribeNodeResponse DescribeSelf(const ServerConfig& config, const ReplicaKey& replica) {
  const HostPort controller = ControllerEndpoint(config);
  v1::DescribeNodeResponse out;
  *out.mutable_self() = ToProto({replica, controller.host, controller.port});
  out.set_client_endpoint(ClientEndpoint(config).ToString());
  return out;
}

v1::DescribeNodeResponse DescribeMember(const ServerConfig& config,
                                        const MetaProperties& properties, ClaimState birth) {
  v1::DescribeNodeResponse out =
      DescribeSelf(config, {properties.node_id, properties.directory_id});
  out.set_initialized(true);
  out.set_cluster_id(properties.cluster_id);
  out.set_generation(properties.generation);
  for (const InitialVoter& voter : properties.initial_voters) {
    *out.add_initial_voters() = ToProto(voter);
  }
  out.set_birth(ToProto(birth));
  return out;
}

rpc::Listeners ListenersOf(const ServerConfig& config, ConnectionAcceptor::Handler kafka) {
  if (kafka == nullptr) {
    kafka = [](int fd) { ::close(fd); };
  }
  return {.client = config.client_listener.ToString(),
          .controller = config.controller_listener.ToString(),
          .client_max_connections = static_cast<size_t>(config.client_max_connections),
          .kafka = SharesKafkaPort(config) ? std::move(kafka) : nullptr};
}

std::string ListenersText(const ServerConfig& config, NodeId node_id) {
  const std::optional<HostPort> kafka = KafkaEndpoint(config);
  const std::optional<HostPort> etcd = EtcdEndpoint(config);
  return fmt::format("node={} clients={} controllers={} http={}{}{}", node_id,
                     ClientEndpoint(config).ToString(), config.controller_listener.ToString(),
                     config.http_listener.has_value() ? config.http_listener->ToString() : "off",
                     kafka.has_value() ? " kafka=" + kafka->ToString() : "",
                     etcd.has_value() ? " etcd=" + etcd->ToString() : "");
}

}  // namespace kvorum
