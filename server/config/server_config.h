#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/base/log.h"
#include "server/base/time.h"
#include "server/base/uuid.h"
#include "server/config/host_port.h"
#include "server/config/security_settings.h"

namespace kvorum {

// Every setting of the daemon, typed. Made by MergeConfig (config_loader.h); nothing else reads
// strings. Names, meanings, units and ranges: settings.cc; each key explained: deploy/kvorumd.toml.
struct ServerConfig {
  std::string data_dir;
  std::string cluster_id;          // empty: whatever the directory says
  std::optional<int32_t> node_id;  // absent: whatever the directory says
  bool observer = false;           // serves streams and reads, is never to be a voter
  bool auto_join = false;
  std::optional<int32_t> standby_node_id;

  HostPort client_listener{"127.0.0.1", 7400};
  std::optional<HostPort> client_advertised;  // absent: the listener, or this machine's host name
  int64_t client_max_connections = 20'000;
  Duration client_max_age = std::chrono::minutes(30);  // of connections, with TLS
  HostPort controller_listener{"127.0.0.1", 7401};
  std::optional<HostPort> controller_advertised;  // absent: the listener or host name
  // The listeners that others need, but that bind loopback because they are unset. Not a setting.
  std::vector<std::string> loopback_by_default;
  std::optional<HostPort> http_listener = HostPort{"127.0.0.1", 7402};  // absent: none
  std::optional<bool> http_page;  // absent: unless callers need rights, which it does not ask for
  bool http_page_owners = false;

  std::optional<HostPort> kafka_listener;    // absent: none
  std::optional<HostPort> kafka_advertised;  // absent: the listener or host name
  int64_t kafka_max_connections = 10'000;
  int64_t kafka_default_partitions = 1;
  int64_t kafka_default_replication_factor = 0;  // 0: three, or fewer if there are fewer brokers
  bool kafka_early_fencing = true;
  Duration kafka_silence_timeout = std::chrono::seconds(2);
  bool kafka_remote_storage = false;
  std::string kafka_client_config;    // empty: plaintext
  std::string kafka_client_listener;  // empty: chosen by its protocol
  bool topic_deletion = true;
  // The defaults and bounds of configs from a KRaft controller's file. This is not a setting.
  std::map<std::string, std::string, std::less<>> kafka_static_configs;
  // All properties of that file, with nullopt for a secret value.
  std::map<std::string, std::optional<std::string>> kafka_file_properties;
  // Nor are these, which say who may vote according to Kafka's files.
  std::optional<Uuid> kafka_directory_id;
  std::map<int32_t, HostPort> static_voters;

  std::optional<HostPort> etcd_listener;    // absent: none
  std::optional<HostPort> etcd_advertised;  // absent: the listener or host name
  std::string etcd_tls_directory;           // empty: as for gRPC clients; "off": plaintext
  std::string etcd_certificates_directory;  // empty: no port has a certificate of its own
  // The range of the tenants' own ports, or zeros. This controller adds the offset to each.
  int32_t etcd_first_tenant_port = 0;
  int32_t etcd_last_tenant_port = 0;
  int64_t etcd_port_offset = 0;
  int64_t etcd_max_request_bytes = 3 << 19;
  int64_t etcd_max_txn_ops = 128;
  int64_t etcd_loops = 0;  // 0: by the number of cores

  SecuritySettings security;

  Duration quorum_election_timeout = std::chrono::milliseconds(500);
  Duration quorum_fetch_timeout = std::chrono::milliseconds(1500);
  Duration quorum_fetch_max_wait = std::chrono::milliseconds(500);
  Duration quorum_request_timeout = std::chrono::milliseconds(1500);
  Duration quorum_retry_backoff = std::chrono::milliseconds(20);
  int64_t quorum_fetch_max_bytes = 1 << 20;
  std::vector<HostPort> quorum_bootstrap_servers;
  Duration quorum_disk_stall_timeout = std::chrono::milliseconds(1000);
  Duration quorum_loop_stall_timeout = std::chrono::milliseconds(750);

  int64_t max_topics = 2'000'000;
  int64_t max_partitions = 10'000'000;
  int64_t max_acls = 100'000;
  int64_t request_id_max_count = 100'000;
  int64_t request_id_max_bytes = int64_t{64} << 20;
  Duration request_id_retention = std::chrono::minutes(15);
  Duration broker_session_timeout = std::chrono::milliseconds(9000);
  Duration max_lease = std::chrono::seconds(30);
  bool request_forwarding = true;
  bool accept_upgrade_changes = false;
  Duration metadata_max_idle_interval = std::chrono::milliseconds(500);
  Duration leader_balance_interval = std::chrono::seconds(300);
  int64_t leader_balance_max_changes = 1'000;
  Duration unclean_leader_election_interval = std::chrono::seconds(300);
  Duration request_timeout = std::chrono::milliseconds(30'000);
  int64_t request_queue_max = 20'000;

  Duration stream_bookmark_interval = std::chrono::milliseconds(1000);
  Duration stream_stall_timeout = std::chrono::milliseconds(30'000);
  int64_t stream_max_lag = 10'000'000;
  int64_t stream_tail_max_bytes = 64 << 20;
  int64_t stream_max_subscriptions = 10'000;
  int64_t stream_max_filters = 1'000;
  int64_t stream_buffer_max_bytes = int64_t{96} << 20;

  int64_t snapshot_max_log_bytes = 0;  // 0: "auto"
  Duration snapshot_max_interval = std::chrono::hours(1);
  int64_t log_retention_bytes = 0;  // 0: "auto"
  Duration log_retention_age = std::chrono::hours(7 * 24);
  int64_t memory_bytes = 0;        // 0: the limit of the cgroup, or the memory of the machine
  int64_t disk_reserve_bytes = 0;  // 0: by the size of the disk and of the snapshots

  Duration shutdown_timeout = std::chrono::milliseconds(3000);
  Duration stuck_loop_timeout = std::chrono::seconds(10);
  LogLevel log_level = LogLevel::kInfo;
  bool logs_json = false;

  std::string as_told;  // all of them with their sources (DescribeConfig), for DiagnosisService
};

// Whether http-listener has a page for people.
inline bool HasHttpPage(const ServerConfig& config) {
  return config.http_page.value_or(config.security.authorization != AuthorizationMode::kOn);
}

// Relations between settings; the message names the keys. Ranges of single ones are checked when
// they are set.
absl::Status ValidateRelations(const ServerConfig& config);

}  // namespace kvorum
