#include "server/cmd/dev_cluster.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <future>
#include <utility>

#include "server/base/errors.h"
#include "server/base/exit_codes.h"
#include "server/base/status_macros.h"
#include "server/bootstrap/formatted_directory.h"
#include "server/cmd/print.h"
#include "server/config/listeners.h"
#include "server/faults/fault_injector.h"
#include "server/offline/format.h"

namespace kvorum {
namespace {

constexpr int kPortsPerNode = 10;
constexpr char kLoopback[] = "127.0.0.1";

std::string NodeDirectory(const std::string& data_dir, int32_t node_id) {
  return fmt::format("{}/node-{}", data_dir, node_id);
}

std::vector<HostPort*> AddressesOf(ServerConfig& config) {
  std::vector<HostPort*> addresses = {&config.client_listener, &config.controller_listener};
  for (std::optional<HostPort>* address :
       {&config.http_listener, &config.client_advertised, &config.controller_advertised,
        &config.kafka_listener, &config.kafka_advertised, &config.etcd_listener,
        &config.etcd_advertised}) {
    if (address->has_value()) {
      addresses.push_back(&**address);
    }
  }
  return addresses;
}

absl::Status ValidateDevDirectory(const std::string& data_dir, size_t controller_count) {
  size_t found = controller_count;
  if (ReadMetaProperties(data_dir).ok()) {
    found = 1;
  } else if (const auto first = ReadMetaProperties(NodeDirectory(data_dir, 1)); first.ok()) {
    if (first->cluster_id != kDevClusterId && controller_count > 1) {
      return InvalidRequest(fmt::format(
          "{} holds the cluster {}, which `dev` did not create; name another --data-dir", data_dir,
          first->cluster_id));
    }
    found = first->cluster_id == kDevClusterId ? first->initial_voters.size() : found;
  }
  return found == controller_count
             ? absl::OkStatus()
             : InvalidRequest(fmt::format(
                   "{} was created for --controllers {}, not {}; name another --data-dir", data_dir,
                   found, controller_count));
}

int RefuseStart(const absl::Status& status, int exit_code) {
  PrintError(MessageOf(status));
  return exit_code;
}

}  // namespace

absl::Status ValidateDevOptions(const DevOptions& options, const ServerConfig& config) {
  const int32_t count = options.controller_count;
  if (options.trouble_seed.has_value() && count < 3) {
    return InvalidRequest(
        "--trouble needs --controllers 3 or more, so that a majority survives one failure");
  }
  if (!config.data_dir.empty()) {
    KVORUM_RETURN_IF_ERROR(ValidateDevDirectory(config.data_dir, count));
  }
  if (count == 1) {
    return absl::OkStatus();
  }
  if (config.security.has_tls()) {
    return InvalidRequest(
        "TLS is not supported with several controllers in one process; unset tls-directory, or use "
        "deploy/quickstart.sh --secure");
  }
  if (config.node_id.has_value() ||
      (!config.cluster_id.empty() && config.cluster_id != kDevClusterId)) {
    return InvalidRequest(
        fmt::format("these are nodes 1 to {} of the cluster {}; unset node-id and cluster-id",
                    count, kDevClusterId));
  }
  ServerConfig first = config;
  for (const HostPort* address : AddressesOf(first)) {
    if (address->port + kPortsPerNode * (count - 1) > UINT16_MAX) {
      return InvalidRequest(fmt::format(
          "{} leaves too few ports for {} controllers, {} ports apart; choose a lower port",
          address->ToString(), count, kPortsPerNode));
    }
  }
  return absl::OkStatus();
}

HostPort FromThisMachine(HostPort listener) {
  if (listener.is_wildcard()) {
    listener.host = listener.host == "0.0.0.0" ? kLoopback : "::1";
  }
  return listener;
}

DevCluster::DevCluster(LoadedConfig loaded, DevOptions options)
    : loaded_(std::move(loaded)), options_(std::move(options)) {}

DevCluster::~DevCluster() = default;

ServerConfig DevCluster::ConfigOf(int32_t node_id) const {
  ServerConfig config = loaded_.config;
  config.node_id = node_id;
  if (!loaded_.sources.contains("shutdown-timeout-ms")) {
    // All nodes stop together, so there is no successor.
    config.shutdown_timeout = std::chrono::milliseconds(200);
  }
  config.data_dir = NodeDirectory(config.data_dir, node_id);
  for (HostPort* address : AddressesOf(config)) {
    address->port = address->port == 0
                        ? ReservePort()
                        : static_cast<uint16_t>(address->port + kPortsPerNode * (node_id - 1));
  }
  if (config.etcd_first_tenant_port != 0) {
    const int64_t count = config.etcd_last_tenant_port - config.etcd_first_tenant_port + 1;
    config.etcd_port_offset += count * (node_id - 1);
  }
  config.client_advertised =
      config.client_advertised.value_or(FromThisMachine(config.client_listener));
  config.controller_advertised =
      config.controller_advertised.value_or(FromThisMachine(config.controller_listener));
  if (config.etcd_listener.has_value() && !config.etcd_advertised.has_value()) {
    config.etcd_advertised = FromThisMachine(*config.etcd_listener);
  }
  return config;
}

absl::Status DevCluster::FormatNodes() {
  const absl::StatusOr<MetaProperties> first = ReadMetaProperties(nodes_.front().data_dir);
  if (first.ok()) {
    // Reuse the ports that are recorded in the voter set.
    for (size_t i = 0; i < nodes_.size(); ++i) {
      const InitialVoter& voter = first->initial_voters[i];
      nodes_[i].controller_listener.port = voter.port;
      nodes_[i].controller_advertised = HostPort{voter.host, voter.port};
    }
    return absl::OkStatus();
  }
  std::vector<InitialVoter> voters;
  for (const ServerConfig& node : nodes_) {
    if (!absl::IsNotFound(ReadMetaProperties(node.data_dir).status())) {
      return first.status();  // part of a cluster already exists, so format nothing
    }
    voters.push_back({{NodeId(*node.node_id), *Uuid::Parse(RandomId())},
                      node.controller_advertised->host,
                      node.controller_advertised->port});
  }
  for (const ServerConfig& node : nodes_) {
    const FormatRequest request{.data_dir = node.data_dir,
                                .cluster_id = kDevClusterId,
                                .node_id = *node.node_id,
                                .initial_voters = voters,
                                .has_drawn_ids = true};
    KVORUM_RETURN_IF_ERROR(Format(request).status());
  }
  return absl::OkStatus();
}

absl::Status DevCluster::HideBehindTrouble(std::vector<ServerConfig>& nodes) {
  std::vector<faults::NodePorts> ports;
  for (ServerConfig& node : nodes) {
    const rpc::Listeners advertised = ListenersOf(node);
    node.client_listener = {kLoopback, ReservePort()};
    node.controller_listener = {kLoopback, ReservePort()};
    ports.push_back({advertised, ListenersOf(node)});
  }
  const faults::Settings settings{*options_.trouble_seed, options_.trouble_kinds,
                                  loaded_.config.broker_session_timeout};
  KVORUM_ASSIGN_OR_RETURN(fault_injector_,
                          faults::FaultInjector::Listen(settings, std::move(ports)));
  return absl::OkStatus();
}

int DevCluster::Start() {
  for (int32_t id = 1; id <= options_.controller_count; ++id) {
    nodes_.push_back(ConfigOf(id));
  }
  if (const absl::Status status = FormatNodes(); !status.ok()) {
    return RefuseStart(status, DirectoryExitCode(status));
  }
  running_ = nodes_;
  if (options_.trouble_seed.has_value()) {
    if (const absl::Status status = HideBehindTrouble(running_); !status.ok()) {
      return RefuseStart(status, kExitPortTaken);
    }
  }
  for (ServerConfig& node : running_) {
    node.as_told = DescribeConfig({node, loaded_.sources});
    const absl::StatusOr<MetaProperties> properties = ReadIdentity(node);
    if (!properties.ok()) {
      return RefuseStart(properties.status(), kExitBadDirectory);
    }
    const auto host = std::make_shared<ControllerHost>(node, rpc::Security::None(), [] {});
    host->SetSource(std::make_shared<FormattedDirectory>(node, *properties));
    Daemon::StartResult started = Daemon::Start(node, *properties, host);
    if (started.daemon == nullptr) {
      return RefuseStart(started.status, started.exit_code);
    }
    daemons_.push_back(std::move(started.daemon));
  }
  return kExitOk;
}

void DevCluster::BeginTrouble(std::function<void(const std::string&)> print) {
  if (fault_injector_ != nullptr) {
    fault_injector_->Begin(std::move(print));
  }
}

std::string DevCluster::Endpoints() const {
  std::vector<std::string> endpoints;
  for (const ServerConfig& node : nodes_) {
    endpoints.push_back(node.client_advertised->ToString());
  }
  return fmt::format("{}", fmt::join(endpoints, ","));
}

std::string DevCluster::Describe() const {
  std::string lines;
  for (const ServerConfig& node : nodes_) {
    lines += fmt::format("  {}\n", ListenersText(node, NodeId(*node.node_id)));
  }
  return lines;
}

void DevCluster::LogState() {
  for (const std::unique_ptr<Daemon>& daemon : daemons_) {
    daemon->LogState();
  }
}

bool DevCluster::Shutdown() {
  if (fault_injector_ != nullptr) {
    fault_injector_->Stop();
  }
  // Stop the nodes concurrently. Otherwise each might be elected in turn and wait for a successor.
  std::vector<std::future<bool>> stops;
  for (const std::unique_ptr<Daemon>& daemon : daemons_) {
    // With `deferred`, the node stops in get() if no thread can be started.
    stops.push_back(std::async(std::launch::async | std::launch::deferred, &Daemon::Shutdown,
                               daemon.get(), nullptr));
  }
  bool is_in_time = true;
  for (std::future<bool>& stop : stops) {
    is_in_time &= stop.get();
  }
  return is_in_time;
}

}  // namespace kvorum
