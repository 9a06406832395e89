#pragma once

#include <prometheus/metric_type.h>

#include <array>
#include <string_view>

namespace kvorum {

// The description of one metric in /metrics.
struct MetricInfo {
  std::string_view name;
  prometheus::MetricType type;
  std::string_view labels;  // "method, code"
  std::string_view help;
  std::string_view kafka;  // the equivalent Kafka metric, if any
};

inline constexpr prometheus::MetricType kCounter = prometheus::MetricType::Counter;
inline constexpr prometheus::MetricType kGauge = prometheus::MetricType::Gauge;
inline constexpr prometheus::MetricType kHistogram = prometheus::MetricType::Histogram;

// Every metric of this program: the only place that names them. docs/reference/metrics.md is
// generated from it. A released name must not change.
inline constexpr auto kMetrics = std::to_array<MetricInfo>({
    // --- the health model, on the active controller ---
    {"kvorum_health_state", kGauge, "area, state",
     "1 for the current state of the quorum and of the data plane", ""},
    {"kvorum_health_problems", kGauge, "kind", "Problems that `kvorumctl status` lists", ""},
    {"kvorum_quorum_fault_tolerance", kGauge, "",
     "Further controller failures that writes survive, counting only healthy voters", ""},
    {"kvorum_brokers_lagging", kGauge, "",
     "Unfenced brokers that have not applied the records committed 5 seconds before their last "
     "report",
     ""},

    // --- leadership and quorum ---
    {"kvorum_controller_active", kGauge, "", "1 on the active controller", "ActiveControllerCount"},
    {"kvorum_raft_failures_tolerated", kGauge, "",
     "Additional voters that can become unreachable without stopping writes; on the leader", ""},
    {"kvorum_raft_voters", kGauge, "", "Size of the voter set", "number-of-voters"},
    {"kvorum_raft_observers", kGauge, "", "Non-voters that fetch the log; on the leader",
     "number-of-observers"},
    {"kvorum_raft_state", kGauge, "state", "1 for the role that this node has", "current-state"},
    {"kvorum_raft_epoch", kGauge, "", "Epoch of the quorum", "current-epoch"},
    {"kvorum_raft_leader_id", kGauge, "", "Node id of the leader; -1: unknown", "current-leader"},
    {"kvorum_leader_changes_total", kCounter, "", "Leader elections that this node has seen",
     "NewActiveControllersCount"},
    {"kvorum_election_duration_seconds", kHistogram, "",
     "Time from losing a leader until the next is elected", "election-latency"},
    {"kvorum_raft_events_total", kCounter, "kind", "Raft events, by kind", ""},

    // --- the log ---
    {"kvorum_raft_high_watermark", kGauge, "", "Committed end of the log; -1: unknown",
     "high-watermark"},
    {"kvorum_raft_log_end_offset", kGauge, "", "End of the log", "log-end-offset"},
    {"kvorum_raft_log_start_offset", kGauge, "", "Start of the log", ""},
    {"kvorum_raft_durable_end_offset", kGauge, "", "End of the log that is synced to disk", ""},
    {"kvorum_follower_lag_records", kGauge, "node_id",
     "Records by which a replica trails the leader's durable log; on the leader", ""},
    {"kvorum_follower_fetch_age_seconds", kGauge, "node_id",
     "Time since a replica's last fetch; on the leader", ""},
    {"kvorum_appended_records_total", kCounter, "", "Records that this node appended as the leader",
     "append-records-rate"},
    {"kvorum_fetched_records_total", kCounter, "", "Records that this node fetched from a leader",
     "fetch-records-rate"},
    {"kvorum_commit_duration_seconds", kHistogram, "",
     "Time from appending a batch until a majority has it on disk; on the leader",
     "commit-latency"},
    {"kvorum_fsync_duration_seconds", kHistogram, "",
     "Time to write and sync the log; several batches can share one write", ""},

    // --- the disk ---
    {"kvorum_disk_state", kGauge, "state", "1 for the current state of the data directory", ""},
    {"kvorum_data_directory_deleted", kGauge, "",
     "1 if the data directory was deleted while this process ran", ""},
    {"kvorum_disk_size_bytes", kGauge, "", "Size of the data directory's file system", ""},
    {"kvorum_disk_free_bytes", kGauge, "", "Free space on the data directory's file system", ""},
    {"kvorum_disk_reserve_bytes", kGauge, "",
     "Free space below which this disk counts as nearly full", ""},
    {"kvorum_read_only", kGauge, "",
     "1 on the leader while too few disks have free space for more metadata", ""},
    {"kvorum_log_bytes", kGauge, "", "Size of the log files", ""},
    {"kvorum_snapshot_bytes", kGauge, "", "Size of the newest snapshot",
     "LatestSnapshotGeneratedBytes"},
    {"kvorum_snapshot_timestamp_seconds", kGauge, "",
     "Unix time of the last record in the newest snapshot", "LatestSnapshotGeneratedAgeMs"},
    {"kvorum_backup_timestamp_seconds", kGauge, "",
     "Unix time of the last backup completely downloaded from this node; 0 if none since startup",
     ""},

    // --- requests ---
    {"kvorum_requests_total", kCounter, "method, code",
     "Client requests answered, by method and status code", ""},
    {"kvorum_request_seconds_total", kCounter, "method",
     "Total time spent on requests, excluding long-lived calls", ""},
    {"kvorum_request_duration_seconds", kHistogram, "class",
     "Time from arrival to reply, excluding requests that wait for brokers", ""},
    {"kvorum_requests_waiting", kGauge, "", "Client requests in the queue", ""},
    {"kvorum_limit", kGauge, "resource, unit",
     "Limit of a shared resource, as a count or in bytes. Above it, shares apply.", ""},
    {"kvorum_limit_used", kGauge, "resource, unit", "Amount of a shared resource in use", ""},
    {"kvorum_limit_largest_consumer", kGauge, "resource, unit, owner",
     "Amount held by each of the three largest owners that hold at least 1% of the limit", ""},
    {"kvorum_limit_refusals_total", kCounter, "resource",
     "Refusals because a shared resource was full", ""},
    {"kvorum_loop_queue_duration_seconds", kHistogram, "",
     "Time that a request waits for the node loop; one request in 16 is measured",
     "EventQueueTimeMs"},
    {"kvorum_loop_busy_seconds_total", kCounter, "loop", "Time that an event loop was busy",
     "EventQueueProcessingTimeMs"},
    {"kvorum_loop_long_turns_total", kCounter, "milliseconds",
     "Turns of the node loop that took at least this CPU time", ""},
    {"kvorum_stuck_threads", kGauge, "kind",
     "Loops and thread pools that make no progress; see stuck-loop-timeout-ms", ""},
    {"kvorum_log_dropped_lines_total", kCounter, "kind",
     "Log lines that were lost, because standard error was not read or could not be written", ""},
    {"kvorum_kafka_connections", kGauge, "", "Open connections to the Kafka listener", ""},
    {"kvorum_kafka_tls_handshake_failures_total", kCounter, "",
     "Connections to the Kafka listener whose TLS handshake or certificate was refused", ""},
    {"kvorum_kafka_connection_errors_total", kCounter, "",
     "Connections to the Kafka listener that were refused, closed or warned about; the log has the "
     "reasons",
     ""},
    {"kvorum_kafka_early_fencings_total", kCounter, "",
     "Kafka brokers fenced before their session expired, because their process was gone", ""},
    {"kvorum_kafka_loop_busy_seconds_total", kCounter, "",
     "CPU time of the Kafka listener's thread; a rate near 1 means that it is saturated", ""},
    {"kvorum_kafka_loop_delay_seconds", kGauge, "",
     "Time that an event recently waited for the Kafka listener's thread", ""},
    {"kvorum_authorization_refused_total", kCounter, "method",
     "Requests or request items for which the caller lacks permission, including those allowed by "
     "authorization = \"log\"",
     ""},

    // --- brokers, on the active controller ---
    {"kvorum_brokers", kGauge, "state", "Registered brokers",
     "ActiveBrokerCount, FencedBrokerCount"},
    {"kvorum_broker_lag_records", kGauge, "broker",
     "Committed offsets that a broker has not acknowledged, for the 200 brokers furthest behind",
     "last-applied-record-lag"},
    {"kvorum_broker_sessions_expired_total", kCounter, "",
     "Brokers fenced because their session expired", "TimedOutBrokerHeartbeatCount"},
    {"kvorum_policy_warnings_total", kCounter, "",
     "Accepted changes that violate a topic policy in warning mode"},
    {"kvorum_balance_state", kGauge, "state",
     "1 for the state of balancing: idle, running, paused or blocked"},
    {"kvorum_balance_running_moves", kGauge, "", "Replica moves that balancing is running"},
    {"kvorum_balance_remaining_moves", kGauge, "", "Running and planned moves of balancing"},
    {"kvorum_balance_remaining_bytes", kGauge, "", "Bytes that those moves have yet to copy"},
    {"kvorum_balance_stalled_moves", kGauge, "",
     "Moves that were cancelled in the last 30 minutes because they made no progress"},
    {"kvorum_balance_unsized_brokers", kGauge, "",
     "Active brokers that healing cannot use because their sizes are unknown; 0 if it is off"},

    // --- entries; only on the active controller ---
    {"kvorum_store_used", kGauge, "unit",
     "Entries of all namespaces, and the bytes of their keys and values"},
    {"kvorum_store_limit", kGauge, "unit", "Limits of all namespaces together"},
    {"kvorum_namespace_used", kGauge, "entry_namespace, unit",
     "Entries of a namespace, and the bytes of their keys and values"},
    {"kvorum_namespace_limit", kGauge, "entry_namespace, unit",
     "Limits of a namespace that has entries"},

    // --- tenants and the etcd listener ---
    {"kvorum_tenant_bytes", kGauge, "tenant", "Size of the keys and values, with their overhead"},
    {"kvorum_tenant_max_bytes", kGauge, "tenant", "Limit of the keys and values"},
    {"kvorum_tenant_history_bytes", kGauge, "tenant", "Size of the retained changes"},
    {"kvorum_tenant_max_history_bytes", kGauge, "tenant",
     "Size at which the leader compacts the history"},
    {"kvorum_tenant_keys", kGauge, "tenant", "Live keys"},
    {"kvorum_tenant_leases", kGauge, "tenant", "Leases"},
    {"kvorum_tenant_revision", kGauge, "tenant", "Current revision"},
    {"kvorum_tenant_oldest_change_age_seconds", kGauge, "tenant",
     "Time for which this controller has known the oldest revision in the history"},
    {"kvorum_tenant_client_ca_expiry_seconds", kGauge, "tenant",
     "Time until the first of the tenant's client CAs expires"},
    {"kvorum_tenant_connections", kGauge, "tenant",
     "Connections to this controller whose latest call went to the tenant"},
    {"kvorum_tenant_watches", kGauge, "tenant", "Watches on this controller"},
    {"kvorum_tenant_cancelled_watches_total", kCounter, "tenant",
     "Watches that fell behind the history and were cancelled"},
    {"kvorum_tenant_calls_total", kCounter, "tenant", "Calls that this controller admitted"},
    {"kvorum_tenant_received_bytes_total", kCounter, "tenant", "Size of its requests here"},
    {"kvorum_tenant_sent_bytes_total", kCounter, "tenant", "Size of its responses and events here"},
    {"kvorum_tenant_work_total", kCounter, "tenant",
     "Estimated cost of its calls here, by which `kvorumctl tenant top` ranks"},
    {"kvorum_tenant_refusals_total", kCounter, "tenant", "Calls and watches refused for a limit"},
    {"kvorum_etcd_connections", kGauge, "", "Open connections of the etcd listener"},
    {"kvorum_etcd_loop_busy_seconds_total", kCounter, "",
     "Mean CPU time of the etcd listener's loops; a rate near 1 means that all are saturated"},
    {"kvorum_etcd_loop_delay_seconds", kGauge, "",
     "Time that an event recently waited for the slowest loop of the etcd listener"},

    // --- topics; all except the first two only on the active controller ---
    {"kvorum_topics", kGauge, "", "Topics", "GlobalTopicCount"},
    {"kvorum_partitions", kGauge, "", "Partitions of all topics", "GlobalPartitionCount"},
    {"kvorum_offline_partitions", kGauge, "", "Partitions without a leader",
     "OfflinePartitionsCount"},
    {"kvorum_under_replicated_partitions", kGauge, "",
     "Partitions with fewer in-sync replicas than they should have", "UnderReplicatedPartitions"},
    {"kvorum_under_min_isr_partitions", kGauge, "",
     "Partitions with fewer in-sync replicas than min.insync.replicas",
     "UnderMinIsrPartitionCount"},
    {"kvorum_memory_capacity_bytes", kGauge, "",
     "Memory that the smallest voter has for data; only with tenants"},
    {"kvorum_memory_keys_bytes", kGauge, "",
     "The part of it that keys, leases, entries and partitions take"},
    {"kvorum_memory_history_bytes", kGauge, "", "The part of it that the tenants' histories take"},
    {"kvorum_preferred_replica_imbalance", kGauge, "",
     "Partitions that are not led by their preferred leader, including offline ones",
     "PreferredReplicaImbalanceCount"},
    {"kvorum_unclean_elections_total", kCounter, "",
     "Leaders elected by this controller that may lack acknowledged records",
     "UncleanLeaderElectionsPerSec"},

    // --- exclusive topics, on the active controller ---
    {"kvorum_unserved_partitions", kGauge, "",
     "Partitions of exclusive topics that have no node or have not been open for longer than a "
     "lease, unless an operator has parked them",
     ""},
    {"kvorum_unassigned_partitions", kGauge, "",
     "Offline partitions that belong to exclusive topics", ""},
    {"kvorum_service_unserved_partitions", kGauge, "topic",
     "The part of kvorum_unserved_partitions that belongs to one topic", ""},
    {"kvorum_service_parked_partitions", kGauge, "topic, parked_by",
     "Partitions that the controller or an operator has taken out of service", ""},
    {"kvorum_service_crashes_total", kCounter, "topic",
     "Expired leases and witnessed exits during this leadership", ""},
    {"kvorum_service_moves_total", kCounter, "topic, cause",
     "Changes of a partition's planned owner during this leadership", ""},

    // --- the metadata and its streams ---
    {"kvorum_metadata_applied_offset", kGauge, "", "End of the metadata applied here",
     "LastAppliedRecordOffset"},
    {"kvorum_metadata_applied_lag_seconds", kGauge, "",
     "Age of the last record that this node has applied", "LastAppliedRecordLagMs"},
    {"kvorum_metadata_version", kGauge, "", "Level of metadata.version in effect",
     "CurrentMetadataVersion"},
    {"kvorum_metadata_propagation_seconds", kHistogram, "",
     "Time from a commit until every active broker has acknowledged it; sampled, on the active "
     "controller",
     ""},
    {"kvorum_stream_subscribers", kGauge, "", "Open metadata streams", ""},
    {"kvorum_stream_max_lag_records", kGauge, "",
     "Committed offsets not yet sent to the subscriber that is furthest behind", ""},
    {"kvorum_stream_slow_endings_total", kCounter, "",
     "Streams ended because their subscriber was too slow", ""},
    {"kvorum_stream_tail_bytes", kGauge, "", "Committed updates kept for subscribers", ""},

    // --- connections ---
    {"kvorum_security_open", kGauge, "", "1: connections without TLS are accepted", ""},
    {"kvorum_tls_files_valid", kGauge, "",
     "0 if the certificate files are invalid; the log has the reason", ""},
    {"kvorum_tls_certificate_expiry_seconds", kGauge, "listener, of",
     "Time until the first expiry among the node's certificate (of=own), its intermediate "
     "certificates (intermediate), the trusted CAs (ca), the revocation lists (crl), and the "
     "chains of connected clients (client)",
     ""},
    {"kvorum_tls_certificate_lifetime_seconds", kGauge, "listener, of",
     "Total validity period (notAfter minus notBefore) of the certificate whose expiry is reported "
     "with the same labels",
     ""},
    {"kvorum_tls_handshake_failures_total", kCounter, "",
     "Failed TLS handshakes, incoming and outgoing", ""},
    {"kvorum_plaintext_connections_total", kCounter, "listener",
     "Incoming connections without TLS; tls-mode = \"require\" refuses them", ""},

    // --- the process; the last six have the standard Prometheus names ---
    {"kvorum_build_info", kGauge, "version", "Always 1; the label has the running version", ""},
    {"kvorum_node_info", kGauge, "cluster_id, node_id, generation",
     "Always 1; the labels identify this node, for joins with other metrics", ""},
    {"process_cpu_seconds_total", kCounter, "", "User and system time", ""},
    {"process_resident_memory_bytes", kGauge, "", "Memory in use", ""},
    {"process_virtual_memory_bytes", kGauge, "", "Address space in use", ""},
    {"process_start_time_seconds", kGauge, "", "Unix time at which the process started", ""},
    {"process_open_fds", kGauge, "", "Open descriptors", ""},
    {"process_max_fds", kGauge, "", "Maximum number of open descriptors", ""},
});

// Names a row of the table. A name that is not in it does not compile.
class MetricId {
 public:
  // Implicit, so that callers can name a metric with a string literal.
  consteval MetricId(const char* name) : info_(&Find(name)) {}
  const MetricInfo& operator*() const { return *info_; }
  const MetricInfo* operator->() const { return info_; }

 private:
  static consteval const MetricInfo& Find(std::string_view name) {
    for (const MetricInfo& info : kMetrics) {
      if (info.name == name) {
        return info;
      }
    }
    return kMetrics.at(kMetrics.size());  // no such row
  }

  const MetricInfo* info_;
};

}  // namespace kvorum
