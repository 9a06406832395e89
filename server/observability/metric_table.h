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
  std::string_view kafka;     // the equivalent Kafka metric, if any
  std::string_view old_name;  // the name in earlier releases, if any
  prometheus::MetricType old_type = type;
};

inline constexpr prometheus::MetricType kCounter = prometheus::MetricType::Counter;
inline constexpr prometheus::MetricType kGauge = prometheus::MetricType::Gauge;
inline constexpr prometheus::MetricType kHistogram = prometheus::MetricType::Histogram;

// Every metric of this program: the only place that names them. docs/reference/metrics.md is
// generated from it. A released name stays: after a rename, the row keeps it as the old name.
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
    {"kvorum_controller_active", kGauge, "", "1 on the active controller", "ActiveControllerCount",
     "controller_active"},
    {"kvorum_raft_failures_tolerated", kGauge, "",
     "More voters that may fall silent now while writes go on; on the leader", ""},
    {"kvorum_raft_voters", kGauge, "", "Size of the voter set", "number-of-voters",
     "raft_number_of_voters"},
    {"kvorum_raft_observers", kGauge, "", "Others that fetch the log; on the leader",
     "number-of-observers"},
    {"kvorum_raft_state", kGauge, "state", "1 for the role that this node has", "current-state"},
    {"kvorum_raft_epoch", kGauge, "", "Epoch of the quorum", "current-epoch", "raft_current_epoch"},
    {"kvorum_raft_leader_id", kGauge, "", "Node id of the leader; -1: unknown", "current-leader",
     "raft_current_leader"},
    {"kvorum_leader_changes_total", kCounter, "", "Times that somebody was elected, as seen here",
     "NewActiveControllersCount"},
    {"kvorum_election_duration_seconds", kHistogram, "",
     "From an epoch without a leader to the next leader", "election-latency"},
    {"kvorum_raft_events_total", kCounter, "kind", "What raft did, by kind", "",
     "raft_events_total"},

    // --- the log ---
    {"kvorum_raft_high_watermark", kGauge, "", "Committed end of the log; -1: unknown",
     "high-watermark", "raft_high_watermark"},
    {"kvorum_raft_log_end_offset", kGauge, "", "End of the log", "log-end-offset",
     "raft_log_end_offset"},
    {"kvorum_raft_log_start_offset", kGauge, "", "Start of the log", "", "raft_log_start_offset"},
    {"kvorum_raft_durable_end_offset", kGauge, "", "End of what is synced to disk", "",
     "raft_durable_end_offset"},
    {"kvorum_follower_lag_records", kGauge, "node_id",
     "Records that a replica lacks of what the leader has on disk; on the leader", ""},
    {"kvorum_follower_fetch_age_seconds", kGauge, "node_id",
     "Since the last fetch of a replica; on the leader", ""},
    {"kvorum_appended_records_total", kCounter, "", "Records that this node appended as the leader",
     "append-records-rate"},
    {"kvorum_fetched_records_total", kCounter, "", "Records that this node fetched from a leader",
     "fetch-records-rate"},
    {"kvorum_commit_duration_seconds", kHistogram, "",
     "From appending a batch until a majority has it on disk; on the leader", "commit-latency"},
    {"kvorum_fsync_duration_seconds", kHistogram, "",
     "A write to the log with its sync; several batches may share one", ""},

    // --- the disk ---
    {"kvorum_disk_state", kGauge, "state", "1 for what the data directory may do for the quorum",
     ""},
    {"kvorum_disk_size_bytes", kGauge, "", "File system of the data directory", ""},
    {"kvorum_disk_free_bytes", kGauge, "", "What is free of it", ""},
    {"kvorum_disk_reserve_bytes", kGauge, "",
     "With less free, others decide whether the metadata may grow", ""},
    {"kvorum_read_only", kGauge, "",
     "1 on the leader while too few disks have room for more metadata", ""},
    {"kvorum_log_bytes", kGauge, "", "Files of the log", ""},
    {"kvorum_snapshot_bytes", kGauge, "", "Size of the newest snapshot",
     "LatestSnapshotGeneratedBytes"},
    {"kvorum_snapshot_timestamp_seconds", kGauge, "", "When the last record in it was written",
     "LatestSnapshotGeneratedAgeMs"},
    {"kvorum_backup_timestamp_seconds", kGauge, "",
     "Of what time the last backup is that was read from this node whole; 0: none since its start",
     ""},

    // --- requests ---
    {"kvorum_requests_total", kCounter, "method, code",
     "Requests of clients answered, by method and canonical code", "", "requests_total"},
    {"kvorum_request_seconds_total", kCounter, "method",
     "Time that they took, but for calls that are open on purpose", ""},
    {"kvorum_request_duration_seconds", kHistogram, "class",
     "From arrival to answer, but for requests that wait for brokers", ""},
    {"kvorum_requests_waiting", kGauge, "", "Requests of clients in the queue", ""},
    {"kvorum_loop_queue_duration_seconds", kHistogram, "",
     "From arrival until the node looks at a request; one of 16 is measured", "EventQueueTimeMs"},
    {"kvorum_loop_busy_seconds_total", kCounter, "loop", "Time in which a loop did something",
     "EventQueueProcessingTimeMs"},
    {"kvorum_kafka_connections", kGauge, "", "Open connections to the Kafka listener", ""},
    {"kvorum_kafka_connection_errors_total", kCounter, "",
     "Connections to the Kafka listener that were refused, closed or warned about; the log has the "
     "reasons",
     ""},
    {"kvorum_authorization_refused_total", kCounter, "method",
     "Requests, or items of them, to which their caller has no right: refused, or permitted all "
     "the same with authorization = \"log\"",
     "", "authorization_refused_total"},

    // --- brokers, on the active controller ---
    {"kvorum_brokers", kGauge, "state", "Registered brokers",
     "ActiveBrokerCount, FencedBrokerCount"},
    {"kvorum_broker_lag_records", kGauge, "broker",
     "Committed offsets that a broker has not acknowledged; of the 200 that lack most",
     "last-applied-record-lag"},
    {"kvorum_broker_sessions_expired_total", kCounter, "", "Brokers fenced for their silence",
     "TimedOutBrokerHeartbeatCount"},

    // --- topics; all except the first two only on the active controller ---
    {"kvorum_topics", kGauge, "", "Topics", "GlobalTopicCount"},
    {"kvorum_partitions", kGauge, "", "Their partitions", "GlobalPartitionCount"},
    {"kvorum_offline_partitions", kGauge, "", "Partitions without a leader",
     "OfflinePartitionsCount"},
    {"kvorum_under_replicated_partitions", kGauge, "",
     "Partitions with fewer in-sync replicas than they should have", "UnderReplicatedPartitions"},
    {"kvorum_under_min_isr_partitions", kGauge, "",
     "Partitions with fewer in-sync replicas than min.insync.replicas",
     "UnderMinIsrPartitionCount"},
    {"kvorum_preferred_replica_imbalance", kGauge, "",
     "Partitions that another than their first replica leads, or nobody",
     "PreferredReplicaImbalanceCount"},
    {"kvorum_unclean_elections_total", kCounter, "",
     "Leaders elected by this controller that may lack acknowledged records",
     "UncleanLeaderElectionsPerSec"},

    // --- the metadata and its streams ---
    {"kvorum_metadata_applied_offset", kGauge, "", "End of the metadata applied here",
     "LastAppliedRecordOffset", "metadata_last_applied_offset"},
    {"kvorum_metadata_applied_lag_seconds", kGauge, "",
     "Since the last record applied here was written", "LastAppliedRecordLagMs"},
    {"kvorum_metadata_version", kGauge, "", "Level of metadata.version in effect",
     "CurrentMetadataVersion"},
    {"kvorum_metadata_propagation_seconds", kHistogram, "",
     "From a commit until every broker that serves has said that it has applied it; a sample of "
     "the commits, on the active controller",
     "", "metadata_propagation_seconds"},
    {"kvorum_stream_subscribers", kGauge, "", "Open metadata streams", "", "stream_subscribers"},
    {"kvorum_stream_max_lag_records", kGauge, "",
     "Committed offsets not yet sent to the subscriber that is furthest behind", "",
     "stream_subscriber_max_lag"},
    {"kvorum_stream_slow_endings_total", kCounter, "",
     "Streams ended because their subscriber was too slow", "", "stream_slow_endings", kGauge},
    {"kvorum_stream_tail_bytes", kGauge, "", "Committed updates kept for subscribers", "",
     "stream_tail_bytes"},

    // --- connections ---
    {"kvorum_security_open", kGauge, "", "1: connections without TLS are accepted", "",
     "security_open"},
    {"kvorum_tls_files_valid", kGauge, "",
     "0: the files of certificates are not in order; the log says why", "", "tls_files_valid"},
    {"kvorum_tls_certificate_expiry_seconds", kGauge, "listener, of",
     "Until the certificate ends: the node's own, the first of the CAs that it trusts, the first "
     "of the clients that are connected",
     "", "tls_certificate_expiry_seconds"},
    {"kvorum_tls_certificate_lifetime_seconds", kGauge, "listener, of",
     "Total validity period (notAfter minus notBefore) of the certificate whose expiry is reported "
     "with the same labels",
     "", ""},
    {"kvorum_tls_handshake_failures_total", kCounter, "",
     "TLS handshakes that failed, of both directions", "", "tls_handshake_failures_total"},
    {"kvorum_plaintext_connections_total", kCounter, "listener",
     "Connections that came without TLS; with tls-mode = \"require\" they were refused", "",
     "plaintext_connections_total"},

    // --- the process; the last six have the standard Prometheus names ---
    {"kvorum_build_info", kGauge, "version", "1; the release that runs", ""},
    {"kvorum_node_info", kGauge, "cluster_id, node_id, generation",
     "1; who this is, to be joined with the others", ""},
    {"process_cpu_seconds_total", kCounter, "", "User and system time", ""},
    {"process_resident_memory_bytes", kGauge, "", "Memory in use", ""},
    {"process_virtual_memory_bytes", kGauge, "", "Address space in use", ""},
    {"process_start_time_seconds", kGauge, "", "When it began, since 1970", ""},
    {"process_open_fds", kGauge, "", "Open descriptors", ""},
    {"process_max_fds", kGauge, "", "Most of them that are allowed", ""},

    // --- old metrics whose values differ from those of their replacements ---
    // Reports only the current role, and gives an observer the role of a voter.
    {"raft_current_state", kGauge, "state", "Old form of kvorum_raft_state", "",
     "raft_current_state"},
    // Covers all brokers.
    {"broker_metadata_lag", kGauge, "broker", "Old form of kvorum_broker_lag_records", "",
     "broker_metadata_lag"},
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
