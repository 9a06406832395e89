#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "server/admin/address_monitor.h"
#include "server/admin/cluster_overview.h"
#include "server/admin/process_monitor.h"
#include "server/bootstrap/claim_store.h"
#include "server/bootstrap/controller_host.h"
#include "server/bootstrap/self_description.h"
#include "server/config/server_config.h"
#include "server/daemon/tcp_broker_network.h"
#include "server/etcd/listener/etcd_listener.h"
#include "server/kafka/client/size_collector.h"
#include "server/kafka/net/kafka_listener.h"
#include "server/node/ports.h"
#include "server/observability/denial_log.h"
#include "server/observability/http_endpoint.h"
#include "server/observability/metrics.h"
#include "server/observability/raft_observer.h"
#include "server/rpc/grpc_server.h"
#include "server/rpc/peer/peer_client.h"
#include "server/rpc/transport/health.h"
#include "server/rpc/transport/security.h"
#include "server/runtime/node_runner.h"
#include "storage/datadir/meta_properties.h"
#include "storage/storage.h"

namespace kvorum {

// What the directory of `config` says it belongs to, if it may run there. The error ends the start.
absl::StatusOr<MetaProperties> ReadIdentity(const ServerConfig& config);

// One controller, whole: the composition root's objects in the order they are built; stopped in
// reverse. Owned by a command; main thread.
class Daemon final : public Member {
 public:
  struct StartResult {
    std::unique_ptr<Daemon> daemon;  // null: see below
    absl::Status status;
    int exit_code = 0;
  };

  // Recovers the log of a directory that belongs to `properties` (ReadIdentity) and begins to
  // listen.
  static StartResult Start(const ServerConfig& config, const MetaProperties& properties,
                           std::shared_ptr<ControllerHost> host);

  Daemon(const Daemon&) = delete;
  Daemon& operator=(const Daemon&) = delete;

  std::string Describe() const { return ListenersText(config_, properties_.node_id); }
  const std::string& client_endpoint() const { return client_endpoint_; }

  bool is_ready() const override { return health_.is_ready(); }
  v1::ProcessHealth DescribeProcess() const override { return monitor_.Describe(); }
  std::optional<MemberFacts> ReadFacts() override;
  void SetInheritsVote(bool is_stored) override;
  void SetMayBeUnused(bool may_be_unused) override;
  absl::StatusOr<v1::BirthResponse> ConfirmPeer(const v1::BirthRequest& request) override {
    return births_->Answer(request);
  }

  // Logs the state of the node (SIGUSR1).
  void LogState();

  // Ordered stop: answers what is pending, hands the leadership over, closes the listeners, stops
  // the loops. False if that took too long; then only the process's end remains, which is safe at
  // any time.
  // `on_node_stopped` is called after the node's last reply, while the listeners are still open.
  bool Shutdown(const std::function<void()>& on_node_stopped = nullptr);

 private:
  // Forwards to everybody who observes the node.
  class Observers : public NodeObserver {
   public:
    Observers(RaftObserver& log, rpc::Health& health, ProcessMonitor& monitor)
        : log_(log), health_(health), monitor_(monitor) {}
    void OnRaftTrace(const raft::RaftTrace& trace) override;
    void OnLeadership(const raft::LeadershipChange& change) override;
    void OnActiveController(Epoch epoch, bool active) override;
    void OnReadiness(bool is_ready) override;
    void OnCredentialsExposed() override;
    void OnDirectoryDeleted(const absl::Status& status) override {
      monitor_.OnDirectoryDeleted(status);
    }
    void OnSnapshotDamaged(const SnapshotId& id, const absl::Status& status) override;
    void OnSnapshotGivenUp(const absl::Status& status) override;
    void OnDiskLevel(const DiskSpaceMonitor& room) override;
    void OnPropagated(Duration elapsed) override;
    void OnCommitted(Duration took) override;
    void OnFencing(BrokerId broker, std::string_view reason) override;
    void OnAudited(const std::string& line) override;
    void OnPolicyViolation(const std::string& line) override { log_.OnPolicyViolation(line); }
    void OnSlowWrite(const std::string& line) override { log_.OnSlowWrite(line); }
    void OnServiceEvent(const std::string& line) override { log_.OnServiceEvent(line); }

   private:
    RaftObserver& log_;
    rpc::Health& health_;
    ProcessMonitor& monitor_;
  };

  Daemon(ServerConfig config, MetaProperties properties, std::unique_ptr<ClaimStore> births,
         std::shared_ptr<ControllerHost> host);

  absl::Status OpenStorage();
  absl::Status CheckRole() const;  // of what was recovered
  void StartNode();
  absl::Status Listen();
  absl::Status ListenForHttp();
  HttpEndpoint::Answer Scrape();  // any thread

  ServerConfig config_;                   // ports filled in
  std::atomic<bool> is_started_ = false;  // told by whichever thread meets a failing disk
  const MetaProperties properties_;
  const std::string client_endpoint_;
  const std::unique_ptr<ClaimStore> births_;
  const std::shared_ptr<rpc::Security> security_;
  const std::shared_ptr<ControllerHost> host_;

  Metrics metrics_;
  DenialLog refusal_log_;
  RaftObserver raft_observer_;
  rpc::Health health_;
  Observers observers_;
  NodeRunner runner_;
  ProcessMonitor monitor_{runner_, health_, config_.stuck_loop_timeout};
  http::SharedLoop peer_loop_;
  rpc::PeerClient peers_;
  rpc::ClientSockets client_sockets_;
  TcpBrokerNetwork broker_network_{runner_, client_sockets_};
  RecoveredState recovered_;
  std::unique_ptr<Storage> storage_;             // its completions go to runner_
  std::unique_ptr<kafka::KafkaListener> kafka_;  // null without kafka-listener
  std::unique_ptr<kafka::SizeCollector> sizes_;  // likewise
  std::unique_ptr<etcd::EtcdListener> etcd_;     // null without etcd-listener
  ClusterOverview overview_;
  AddressMonitor address_monitor_{runner_, security_};
  std::unique_ptr<rpc::GrpcServer> server_;
  std::unique_ptr<HttpEndpoint> http_;
};

}  // namespace kvorum
