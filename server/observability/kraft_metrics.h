#pragma once

#include <prometheus/metric_family.h>

#include <array>
#include <span>
#include <string_view>
#include <vector>

namespace kvorum {

// The values that KRaft defines differently from our metrics, or reports on standbys too.
struct KraftValues {
  double active_brokers = 0;
  double fenced_brokers = 0;
  double offline_partitions = 0;
  double preferred_replica_imbalance = 0;
  double last_applied_offset = 0;
  double applied_lag_ms = 0;
  double metadata_version = 0;
};

// One metric of a KRaft controller, under the names that common JMX exporter rules give it.
struct KraftAlias {
  std::string_view name;
  std::string_view other_name;  // the spelling of Confluent's rules, if it differs from Strimzi's
  std::string_view help;
  // The value is that of `source`, which is a row of metric_table.h, or else that of `value`.
  std::string_view source;
  double KraftValues::* value = nullptr;
};

// docs/reference/metrics.md is generated from this table.
inline constexpr auto kKraftAliases = std::to_array<KraftAlias>({
    {"kafka_controller_kafkacontroller_activecontrollercount", "",
     "1 on the active controller, otherwise 0", "kvorum_controller_active"},
    {"kafka_controller_kafkacontroller_newactivecontrollerscount", "",
     "Leader changes that this node has seen", "kvorum_leader_changes_total"},
    {"kafka_controller_kafkacontroller_activebrokercount", "", "Unfenced brokers", "",
     &KraftValues::active_brokers},
    {"kafka_controller_kafkacontroller_fencedbrokercount", "", "Fenced brokers", "",
     &KraftValues::fenced_brokers},
    {"kafka_controller_kafkacontroller_globaltopiccount", "", "Topics", "kvorum_topics"},
    {"kafka_controller_kafkacontroller_globalpartitioncount", "", "Partitions of all topics",
     "kvorum_partitions"},
    {"kafka_controller_kafkacontroller_offlinepartitionscount", "", "Partitions without a leader",
     "", &KraftValues::offline_partitions},
    {"kafka_controller_kafkacontroller_preferredreplicaimbalancecount", "",
     "Partitions that are not led by their preferred leader", "",
     &KraftValues::preferred_replica_imbalance},
    {"kafka_controller_kafkacontroller_lastappliedrecordoffset", "",
     "Offset of the last applied record", "", &KraftValues::last_applied_offset},
    {"kafka_controller_kafkacontroller_lastappliedrecordlagms", "",
     "Age of the last applied record; 0 while this node has caught up with a leader", "",
     &KraftValues::applied_lag_ms},
    {"kafka_controller_controllerstats_uncleanleaderelections_total",
     "kafka_controller_controllerstats_uncleanleaderelectionspersec",
     "Unclean elections by this controller since it started", "kvorum_unclean_elections_total"},
    {"kafka_server_metadataloader_currentmetadataversion", "", "Level of Kafka's metadata.version",
     "", &KraftValues::metadata_version},
    {"kafka_server_raftmetrics_current_state", "",
     "Always 1; the label current_state has the role of this node", "kvorum_raft_state"},
    {"kafka_server_raftmetrics_current_leader", "kafka_server_raft_metrics_current_leader",
     "Node id of the leader; -1: unknown", "kvorum_raft_leader_id"},
    {"kafka_server_raftmetrics_current_epoch", "kafka_server_raft_metrics_current_epoch",
     "Epoch of the quorum", "kvorum_raft_epoch"},
    {"kafka_server_raftmetrics_high_watermark", "kafka_server_raft_metrics_high_watermark",
     "Committed end of the log; -1: unknown", "kvorum_raft_high_watermark"},
    {"kafka_server_raftmetrics_log_end_offset", "kafka_server_raft_metrics_log_end_offset",
     "End of the log", "kvorum_raft_log_end_offset"},
    {"kafka_server_raftmetrics_number_of_voters", "kafka_server_raft_metrics_number_of_voters",
     "Size of the voter set", "kvorum_raft_voters"},
});

// Returns the metrics of kKraftAliases, except those whose source is missing from `ours`.
std::vector<prometheus::MetricFamily> KraftMetrics(std::span<const prometheus::MetricFamily> ours,
                                                   const KraftValues& values);

}  // namespace kvorum
