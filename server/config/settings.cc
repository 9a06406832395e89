#include "server/config/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "client/common/text/edit_distance.h"
#include "client/common/text/utf8.h"
#include "client/common/text/value_parser.h"
#include "server/base/cluster_id.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/config/security_rows.h"

namespace kvorum {
namespace {

using std::chrono::milliseconds;

constexpr size_t kMaxTextBytes = 4096;
constexpr size_t kMaxShownBytes = 256;
constexpr size_t kMaxBootstrapServers = 64;

absl::StatusOr<int64_t> CheckRange(const Setting& setting, std::string_view text,
                                   const Reading<int64_t>& reading, std::string_view unit) {
  if (reading.value.has_value() && *reading.value >= setting.min && *reading.value <= setting.max) {
    return *reading.value;
  }
  return RefuseValue(setting, text,
                     fmt::format("a whole number from {} to {}{}{}{}", setting.min, setting.max,
                                 unit, reading.why.empty() ? "" : "; ", reading.why));
}

template <Duration ServerConfig::* kMember>
constexpr Setting MillisSetting(std::string_view name, std::string_view help, int64_t min,
                                int64_t max) {
  return {name,
          help,
          [](const ServerConfig& config) {
            return fmt::format("{}",
                               std::chrono::duration_cast<milliseconds>(config.*kMember).count());
          },
          [](const Setting& setting, std::string_view text, ServerConfig& config) {
            const absl::StatusOr<int64_t> value =
                CheckRange(setting, text, ParseMillis(text, /*may_lack_unit=*/true),
                           " (milliseconds), or a time with its unit, such as 9s");
            if (value.ok()) {
              config.*kMember = milliseconds(*value);
            }
            return value.status();
          },
          min,
          max};
}

template <int64_t ServerConfig::* kMember>
constexpr Setting NumberSetting(std::string_view name, std::string_view help, int64_t min,
                                int64_t max) {
  return {name,
          help,
          [](const ServerConfig& config) { return fmt::format("{}", config.*kMember); },
          [](const Setting& setting, std::string_view text, ServerConfig& config) {
            const bool is_size = setting.name.ends_with("-bytes");
            const absl::StatusOr<int64_t> value =
                CheckRange(setting, text, is_size ? ParseBytes(text) : ParseWhole(text),
                           is_size ? " (bytes), or a size with its unit, such as 20MiB" : "");
            if (value.ok()) {
              config.*kMember = *value;
            }
            return value.status();
          },
          min,
          max};
}

// A size that can also be "auto", which is stored as 0.
template <int64_t ServerConfig::* kMember>
constexpr Setting AutoSizeSetting(std::string_view name, std::string_view help, int64_t min,
                                  int64_t max) {
  return {name,
          help,
          [](const ServerConfig& config) {
            return config.*kMember == 0 ? std::string("auto") : fmt::format("{}", config.*kMember);
          },
          [](const Setting& setting, std::string_view text, ServerConfig& config) {
            const absl::StatusOr<int64_t> value =
                Unquote(text) == "auto"
                    ? absl::StatusOr<int64_t>(0)
                    : CheckRange(setting, text, ParseBytes(text),
                                 " (bytes), a size with its unit, such as 20MiB, or auto");
            if (value.ok()) {
              config.*kMember = *value;
            }
            return value.status();
          },
          min,
          max};
}

template <bool ServerConfig::* kMember>
constexpr Setting SwitchSetting(std::string_view name, std::string_view help) {
  return {.name = name,
          .help = help,
          .get = [](const ServerConfig& config) -> std::string {
            return config.*kMember ? "true" : "false";
          },
          .set =
              [](const Setting& setting, std::string_view text, ServerConfig& config) {
                const std::optional<bool> value = ParseSwitch(text);
                if (!value.has_value()) {
                  return RefuseValue(setting, text, "true or false");
                }
                config.*kMember = *value;
                return absl::OkStatus();
              },
          .is_switch = true};
}

absl::Status RefuseOldMetricNames(const Setting& setting, std::string_view text,
                                  ServerConfig& /*config*/) {
  return ParseSwitch(text) == false
             ? absl::OkStatus()
             : RefuseValue(
                   setting, text,
                   "false. Use the metrics that start with kvorum_, and remove the setting");
}

template <std::string ServerConfig::* kMember>
constexpr Setting TextSetting(std::string_view name, std::string_view help) {
  return {name, help, [](const ServerConfig& config) { return config.*kMember; },
          [](const Setting& /*setting*/, std::string_view text, ServerConfig& config) {
            config.*kMember = Unquote(text);
            return absl::OkStatus();
          }};
}

absl::StatusOr<HostPort> ParseAddress(const Setting& setting, std::string_view text) {
  absl::StatusOr<HostPort> address = ParseHostPort(Unquote(text));
  if (!address.ok()) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("{}: {}", setting.name, std::string(address.status().message())));
  }
  return address;
}

template <HostPort ServerConfig::* kMember>
constexpr Setting AddressSetting(std::string_view name, std::string_view help) {
  return {name, help, [](const ServerConfig& config) { return (config.*kMember).ToString(); },
          [](const Setting& setting, std::string_view text, ServerConfig& config) {
            absl::StatusOr<HostPort> address = ParseAddress(setting, text);
            if (address.ok()) {
              config.*kMember = *address;
            }
            return address.status();
          }};
}

// An address that may be left out: empty, "off" or "none".
template <std::optional<HostPort> ServerConfig::* kMember>
constexpr Setting OptionalAddressSetting(std::string_view name, std::string_view help) {
  return {name, help,
          [](const ServerConfig& config) {
            return (config.*kMember).has_value() ? (config.*kMember)->ToString() : "off";
          },
          [](const Setting& setting, std::string_view text, ServerConfig& config) {
            if (Unquote(text).empty() || IsSameWord(Unquote(text), "none") ||
                ParseSwitch(text) == false) {
              config.*kMember = std::nullopt;
              return absl::OkStatus();
            }
            absl::StatusOr<HostPort> address = ParseAddress(setting, text);
            if (address.ok()) {
              config.*kMember = *address;
            }
            return address.status();
          }};
}

absl::Status SetBootstrapServers(const Setting& setting, std::string_view text,
                                 ServerConfig& config) {
  std::vector<HostPort> servers;
  for (const std::string& item : SplitList(text)) {
    KVORUM_ASSIGN_OR_RETURN(HostPort server, ParseAddress(setting, item));
    if (server.port == 0 || server.is_wildcard()) {
      return RefuseValue(setting, server.ToString(), "an address that this node can connect to");
    }
    servers.push_back(std::move(server));
    if (servers.size() > kMaxBootstrapServers) {
      return RefuseValue(setting, text,
                         fmt::format("a list of at most {} addresses", kMaxBootstrapServers));
    }
  }
  config.quorum_bootstrap_servers = std::move(servers);
  return absl::OkStatus();
}

std::string GetBootstrapServers(const ServerConfig& config) {
  std::string text;
  for (const HostPort& server : config.quorum_bootstrap_servers) {
    text += (text.empty() ? "" : ",") + server.ToString();
  }
  return text;
}

absl::Status SetDataDir(const Setting& setting, std::string_view text, ServerConfig& config) {
  if (text.empty() || text.size() > kMaxTextBytes || text.find('\0') != std::string_view::npos) {
    return RefuseValue(setting, text, fmt::format("a path of 1 to {} bytes", kMaxTextBytes));
  }
  config.data_dir = std::string(text);
  return absl::OkStatus();
}

absl::Status SetClusterId(const Setting& setting, std::string_view text, ServerConfig& config) {
  text = Unquote(text);
  if (!text.empty() && !IsValidClusterId(text)) {
    return RefuseValue(setting, text, kClusterIdRule);
  }
  config.cluster_id = std::string(text);
  return absl::OkStatus();
}

template <std::optional<int32_t> ServerConfig::* kMember>
constexpr Setting NodeIdSetting(std::string_view name, std::string_view help) {
  return {name,
          help,
          [](const ServerConfig& config) {
            return (config.*kMember).has_value() ? fmt::format("{}", *(config.*kMember))
                                                 : std::string();
          },
          [](const Setting& setting, std::string_view text, ServerConfig& config) {
            if (Unquote(text).empty()) {
              config.*kMember = std::nullopt;
              return absl::OkStatus();
            }
            const absl::StatusOr<int64_t> value = CheckRange(setting, text, ParseWhole(text), "");
            if (value.ok()) {
              config.*kMember = static_cast<int32_t>(*value);
            }
            return value.status();
          },
          0,
          INT32_MAX};
}

absl::Status SetHttpPage(const Setting& setting, std::string_view text, ServerConfig& config) {
  const std::optional<bool> value = ParseSwitch(text);
  if (!value.has_value() && !IsSameWord(Unquote(text), "auto")) {
    return RefuseValue(setting, text, "one of auto, true, false");
  }
  config.http_page = value;
  return absl::OkStatus();
}

std::string GetHttpPage(const ServerConfig& config) {
  return !config.http_page.has_value() ? "auto" : *config.http_page ? "true" : "false";
}

struct LevelName {
  LogLevel level;
  std::string_view name;
};
constexpr std::array<LevelName, 5> kLevels = {{{LogLevel::kTrace, "trace"},
                                               {LogLevel::kDebug, "debug"},
                                               {LogLevel::kInfo, "info"},
                                               {LogLevel::kWarning, "warning"},
                                               {LogLevel::kError, "error"}}};

absl::Status SetLogLevelSetting(const Setting& setting, std::string_view text,
                                ServerConfig& config) {
  const std::string_view name = IsSameWord(Unquote(text), "warn") ? "warning" : Unquote(text);
  for (const LevelName& row : kLevels) {
    if (IsSameWord(row.name, name)) {
      config.log_level = row.level;
      return absl::OkStatus();
    }
  }
  return RefuseValue(setting, text, "one of trace, debug, info, warning, error");
}

std::string GetLogLevelSetting(const ServerConfig& config) {
  for (const LevelName& row : kLevels) {
    if (row.level == config.log_level) {
      return std::string(row.name);
    }
  }
  return "info";
}

absl::Status SetLogFormat(const Setting& setting, std::string_view text, ServerConfig& config) {
  if (!IsSameWord(Unquote(text), "text") && !IsSameWord(Unquote(text), "json")) {
    return RefuseValue(setting, text, "one of text, json");
  }
  config.logs_json = IsSameWord(Unquote(text), "json");
  return absl::OkStatus();
}

std::string GetLogFormat(const ServerConfig& config) { return config.logs_json ? "json" : "text"; }

absl::Status SetEtcdTlsDirectory(const Setting& setting, std::string_view text,
                                 ServerConfig& config) {
  const std::string_view path = Unquote(text);
  if (path.size() > kMaxTextBytes || path.find('\0') != std::string_view::npos) {
    return RefuseValue(setting, text,
                       fmt::format("off, or a path of up to {} bytes", kMaxTextBytes));
  }
  config.etcd_tls_directory = ParseSwitch(text) == false ? "off" : path;
  return absl::OkStatus();
}

std::string GetTenantPorts(const ServerConfig& config) {
  return config.etcd_first_tenant_port == 0
             ? "off"
             : fmt::format("{}-{}", config.etcd_first_tenant_port, config.etcd_last_tenant_port);
}

absl::Status SetTenantPorts(const Setting& setting, std::string_view text, ServerConfig& config) {
  const std::string_view range = Unquote(text);
  const size_t dash = std::min(range.find('-'), range.size());
  const int64_t first = ParseWhole(range.substr(0, dash)).value.value_or(0);
  const int64_t last = ParseWhole(range.substr(std::min(dash + 1, range.size()))).value.value_or(0);
  const bool is_off = range == "off";
  if (!is_off && (first < 1 || last < first || last > UINT16_MAX)) {
    return RefuseValue(setting, text, "off, or a range of ports such as 2401-2500");
  }
  config.etcd_first_tenant_port = static_cast<int32_t>(first);
  config.etcd_last_tenant_port = static_cast<int32_t>(last);
  return absl::OkStatus();
}

constexpr int64_t kDayMs = 86'400'000;
constexpr int64_t kMiB = 1 << 20;

using C = ServerConfig;
constexpr auto kSettings = std::to_array<Setting>({
    {kDataDir,
     "Store this node's data in this directory, which must not be shared; required to run",
     [](const ServerConfig& config) { return config.data_dir; }, SetDataDir},
    {"cluster-id", "Refuse a data directory of another cluster; empty: accept any",
     [](const ServerConfig& config) { return config.cluster_id; }, SetClusterId},
    NodeIdSetting<&C::node_id>(
        "node-id",
        "Refuse a data directory of another node, and wait for `kvorumctl cluster init` on an "
        "empty one; empty: accept any formatted directory"),
    SwitchSetting<&C::observer>(
        "observer",
        "Follow the quorum at quorum-bootstrap-servers and serve streams and reads without voting; "
        "an empty directory is formatted automatically"),
    SwitchSetting<&C::auto_join>(
        "auto-join",
        "Join the working quorum at quorum-bootstrap-servers from an empty directory, and become a "
        "voter; the leader needs this setting too"),
    NodeIdSetting<&C::standby_node_id>(
        "standby-node-id",
        "Report a problem if the observer with this node id stops fetching; set it on all voters; "
        "empty: no standby"),
    AddressSetting<&C::client_listener>("client-listener",
                                        "Listen for brokers and clients on this host:port. If it "
                                        "is unset, client-advertised or required TLS changes the "
                                        "host to 0.0.0.0"),
    OptionalAddressSetting<&C::client_advertised>(
        "client-advertised",
        "Advertise this host:port to clients; off: derived from client-listener"),
    NumberSetting<&C::client_max_connections>(
        "client-max-connections",
        "Limit the connections to client-listener; further ones are closed immediately. The file "
        "descriptor limit (ulimit -n) can lower this value",
        1, 1'000'000),
    MillisSetting<&C::client_max_age>("tls-connection-max-age-ms",
                                      "Replace TLS connections to client-listener after this time, "
                                      "so that they use renewed certificates",
                                      1000, kDayMs),
    AddressSetting<&C::controller_listener>("controller-listener",
                                            "Listen for other controllers on this host:port. If it "
                                            "is unset, controller-advertised or required TLS "
                                            "changes the host to 0.0.0.0"),
    OptionalAddressSetting<&C::controller_advertised>(
        "controller-advertised",
        "Advertise this host:port to other controllers and update the voter set to match; off: "
        "derived from controller-listener, and the voter set is not updated"),
    OptionalAddressSetting<&C::http_listener>(
        "http-listener",
        "Serve /metrics, /livez, /readyz and the web UI on this host:port; off: disabled"),
    {"http-page",
     "Serve the web UI on http-listener; auto: unless authorization is on or Kafka's properties "
     "restrict the clients, because the UI has no "
     "authentication",
     GetHttpPage, SetHttpPage},
    SwitchSetting<&C::http_page_owners>(
        "http-page-owners",
        "Show exclusive topics and their owners in the web UI, even if authorization is on"),
    {.name = "metrics-old-names",
     .help = "Accepts only false, because all metrics now have the prefix kvorum_",
     .get = [](const ServerConfig& /*config*/) -> std::string { return "false"; },
     .set = RefuseOldMetricNames,
     .is_switch = true},
    OptionalAddressSetting<&C::kafka_listener>(
        "kafka-listener", "Serve Apache Kafka brokers on this host:port; off: disabled"),
    OptionalAddressSetting<&C::kafka_advertised>(
        "kafka-advertised",
        "Advertise this host:port to Kafka brokers; off: derived from kafka-listener"),
    NumberSetting<&C::kafka_max_connections>(
        "kafka-max-connections",
        "Limit the connections to the Kafka listener; a broker needs up to ten", 1, 1'000'000),
    NumberSetting<&C::kafka_default_partitions>(
        "kafka-default-partitions",
        "Create this many partitions if a Kafka client asks for the default (num.partitions)", 1,
        10'000),
    NumberSetting<&C::kafka_default_replication_factor>(
        "kafka-default-replication-factor",
        "Create this many replicas if a Kafka client asks for the default; 0: three, or the number "
        "of brokers if that is lower",
        0, 64),
    SwitchSetting<&C::kafka_early_fencing>(
        "kafka-early-fencing",
        "Fence a Kafka broker before its session expires if its process or machine is lost"),
    MillisSetting<&C::kafka_silence_timeout>(
        "kafka-silence-timeout-ms",
        "Fence a Kafka broker early if its machine answers no TCP packet for this time", 2'000,
        kDayMs),
    SwitchSetting<&C::kafka_remote_storage>("kafka-remote-storage",
                                            "Allow remote.storage.enable on topics; set it only if "
                                            "every Kafka broker has tiered storage"),
    TextSetting<&C::kafka_client_config>(
        "kafka-client-config",
        "Read disk sizes from Kafka brokers with this client.properties; empty: use plaintext"),
    TextSetting<&C::kafka_client_listener>(
        "kafka-client-listener",
        "Read disk sizes on the Kafka brokers' listener of this name; empty: the first one with "
        "the client's protocol"),
    OptionalAddressSetting<&C::etcd_listener>(
        "etcd-listener", "Serve etcd's v3 API to the tenants on this host:port; off: disabled"),
    OptionalAddressSetting<&C::etcd_advertised>(
        "etcd-advertised",
        "Advertise this host:port to etcd's clients; off: derived from etcd-listener"),
    {"etcd-tls-directory",
     "Use a separate TLS directory for etcd-listener; empty: tls-directory; off: plaintext",
     [](const ServerConfig& config) { return config.etcd_tls_directory; }, SetEtcdTlsDirectory},
    TextSetting<&C::etcd_certificates_directory>(
        "etcd-certificates-directory",
        "Read the server certificates of tenants' ports from subdirectories of this directory"),
    {"etcd-tenant-ports",
     "Let tenants have their own ports in this range, such as 2401-2500, on the host of "
     "etcd-listener; off: disabled",
     GetTenantPorts, SetTenantPorts},
    NumberSetting<&C::etcd_port_offset>(
        "etcd-port-offset",
        "Add this to each tenant's port, so that several controllers can share a machine", 0,
        UINT16_MAX),
    NumberSetting<&C::etcd_max_request_bytes>(
        "etcd-max-request-bytes", "Limit the size of a request on etcd-listener", 1024, 3 * kMiB),
    NumberSetting<&C::etcd_max_txn_ops>(
        "etcd-max-txn-ops", "Limit the operations of a transaction on etcd-listener", 1, 1000),
    NumberSetting<&C::etcd_loops>("etcd-loops",
                                  "Serve etcd-listener on this many threads; 0: one for every two "
                                  "cores that the cgroup allows, from 1 to 8",
                                  0, 64),
    SwitchSetting<&C::topic_deletion>(
        "topic-deletion",
        "Allow clients to delete topics, on every listener (delete.topic.enable)"),
    NumberSetting<&C::max_acls>("max-acls", "Limit the ACLs of the cluster", 1, 10'000'000),
    NumberSetting<&C::max_topics>("max-topics", "Limit the topics of the cluster", 1, 100'000'000),
    NumberSetting<&C::max_partitions>("max-partitions", "Limit the partitions of the cluster", 1,
                                      1'000'000'000),
    MillisSetting<&C::quorum_election_timeout>("quorum-election-timeout-ms",
                                               "Allow this much time for an election; each attempt "
                                               "uses a random value between one and two times this",
                                               10, 600'000),
    MillisSetting<&C::quorum_fetch_timeout>(
        "quorum-fetch-timeout-ms",
        "Start an election after this time without a successful fetch; also determines when a "
        "leader without fetches from a majority steps down",
        20, 600'000),
    MillisSetting<&C::quorum_fetch_max_wait>(
        "quorum-fetch-max-wait-ms",
        "Hold a fetch on the leader for up to this time if there are no new records", 5, 300'000),
    MillisSetting<&C::quorum_request_timeout>(
        "quorum-request-timeout-ms", "Time out a request between controllers after this time", 10,
        600'000),
    MillisSetting<&C::quorum_retry_backoff>(
        "quorum-retry-backoff-ms",
        "Wait this long before retrying a failed request to another controller", 1, 60'000),
    NumberSetting<&C::quorum_fetch_max_bytes>("quorum-fetch-max-bytes",
                                              "Limit the size of the batches in one fetch response",
                                              1024, 8 * kMiB),
    {"quorum-bootstrap-servers",
     "Ask these controller listeners (host:port,host:port) for the leader if the voter set does "
     "not lead to it; a joining node needs them",
     GetBootstrapServers, SetBootstrapServers, 0, 0, /*is_switch=*/false, /*is_list=*/true},
    MillisSetting<&C::quorum_disk_stall_timeout>(
        "quorum-disk-stall-timeout-ms",
        "Hand over leadership if the disk stalls this long behind the other voters; 0: never", 0,
        600'000),
    MillisSetting<&C::quorum_loop_stall_timeout>(
        "quorum-loop-stall-timeout-ms",
        "Hand over leadership if the leader was paused for this long; 0: never", 0, 600'000),
    MillisSetting<&C::broker_session_timeout>("broker-session-timeout-ms",
                                              "Fence a broker after this time without a heartbeat",
                                              100, kDayMs),
    MillisSetting<&C::max_lease>("max-lease-ms",
                                 "Limit leases on exclusive topics to this time, and grant no "
                                 "partition or lock for as long after a restore or a recovery",
                                 1'000, kDayMs),
    SwitchSetting<&C::request_forwarding>(
        "request-forwarding",
        "Forward the requests of plain gRPC clients to the active controller"),
    MillisSetting<&C::metadata_max_idle_interval>(
        "metadata-max-idle-interval-ms", "Write a no-op record after this much idle time; 0: never",
        0, kDayMs),
    MillisSetting<&C::leader_balance_interval>("leader-balance-interval-ms",
                                               "Move partitions back to their preferred leader at "
                                               "this interval, where it is eligible; 0: never",
                                               0, kDayMs),
    NumberSetting<&C::leader_balance_max_changes>(
        "leader-balance-max-changes", "Limit the leader changes in one balancing step", 1, 10'000),
    MillisSetting<&C::unclean_leader_election_interval>(
        "unclean-leader-election-interval-ms",
        "Hold unclean elections at this interval for leaderless partitions with "
        "unclean.leader.election.enable, which can lose acknowledged records; 0: never",
        0, kDayMs),
    SwitchSetting<&C::accept_upgrade_changes>(
        "accept-upgrade-changes",
        "Raise a metadata level below 12 even if that changes the meaning of stored metadata"),
    MillisSetting<&C::request_timeout>(
        "request-timeout-ms", "Use this deadline for a write if the caller sets none", 10, kDayMs),
    NumberSetting<&C::request_id_max_count>(
        "request-id-max-count",
        "Keep this many completed requests, so that retries are not applied twice", 1, 10'000'000),
    NumberSetting<&C::request_id_max_bytes>(
        "request-id-max-bytes", "Keep this many bytes of responses for retries", 4 << 20, 1 << 30),
    MillisSetting<&C::request_id_retention>(
        "request-id-retention-ms", "Keep a completed request for this long", 1000, 7 * kDayMs),
    NumberSetting<&C::request_queue_max>(
        "request-queue-max",
        "Limit the writes in flight, and separately the reads; further ones fail with CLASS_SHED",
        1, 1'000'000),
    MillisSetting<&C::stream_bookmark_interval>(
        "stream-bookmark-interval-ms", "Send each subscriber a message at least this often", 10,
        3'600'000),
    MillisSetting<&C::stream_stall_timeout>(
        "stream-stall-timeout-ms", "Disconnect a subscriber that reads nothing for this long", 100,
        kDayMs),
    NumberSetting<&C::stream_max_lag>(
        "stream-max-lag",
        "Disconnect a subscriber that is more than this many committed offsets behind; 0: no limit",
        0, 1'000'000'000'000),
    NumberSetting<&C::stream_tail_max_bytes>(
        "stream-tail-max-bytes",
        "Keep this many bytes of committed updates in memory for subscribers", 64 * 1024,
        4096 * kMiB),
    NumberSetting<&C::stream_max_subscriptions>(
        "stream-max-subscriptions", "Limit the open subscriptions; further ones are rejected", 1,
        100'000),
    NumberSetting<&C::stream_max_filters>(
        "stream-max-filters",
        "Limit the distinct filters of open subscriptions, except those of entries", 1, 100'000),
    NumberSetting<&C::stream_buffer_max_bytes>(
        "stream-buffer-max-bytes", "Limit the memory for unread stream data", 8 << 20, 1 << 30),
    AutoSizeSetting<&C::snapshot_max_log_bytes>(
        "snapshot-max-log-bytes",
        "Create a snapshot after this many bytes of log. With auto, it is the size of the last "
        "snapshot, and at least 20 MiB",
        4 * 1024, 65536 * kMiB),
    MillisSetting<&C::snapshot_max_interval>(
        "snapshot-max-interval-ms", "Create a snapshot after this time, if anything was written",
        100, 30 * kDayMs),
    AutoSizeSetting<&C::log_retention_bytes>(
        "log-retention-bytes",
        "Limit the total size of the log and snapshots. The oldest are deleted first, but never "
        "the newest snapshot or the log after it. The disk needs up to 50% more, and at least 10 "
        "MB. With auto, it is 100 MiB, but two snapshots and their log are kept",
        4 * 1024, 1048576 * kMiB),
    MillisSetting<&C::log_retention_age>(
        "log-retention-ms", "Delete snapshots older than this, and the log before them", 1000,
        3650 * kDayMs),
    NumberSetting<&C::disk_reserve_bytes>(
        "disk-reserve-bytes",
        "Reject puts and other growth while a majority has less free disk space than this, or than "
        "the next snapshot needs; 0: 256 MiB, at most a tenth of the disk",
        0, 1048576 * kMiB),
    NumberSetting<&C::memory_bytes>(
        "memory-bytes",
        "Cut the tenants' histories, and then refuse their new keys, to stay within this memory; "
        "0: the limit of the cgroup, or the memory of the machine",
        0, 1048576 * 64 * kMiB),
    MillisSetting<&C::stuck_loop_timeout>("stuck-loop-timeout-ms",
                                          "Fail readiness if a loop has not turned for this long, "
                                          "and liveness after 30 times as long",
                                          2'000, 3'600'000),
    MillisSetting<&C::shutdown_timeout>(
        "shutdown-timeout-ms",
        "Wait up to this long to hand over leadership during a graceful shutdown", 10, 600'000),
    {"log-level", "Set the log level: trace, debug, info, warning or error", GetLogLevelSetting,
     SetLogLevelSetting},
    {"log-format", "Write the log as text, or as json with one object per line", GetLogFormat,
     SetLogFormat},
});

}  // namespace

absl::Status RefuseValue(const Setting& setting, std::string_view text, std::string_view allowed) {
  return MakeError(
      ErrorReason::INVALID_REQUEST,
      fmt::format("{}: \"{}\" is not {}", setting.name, CutText(text, kMaxShownBytes), allowed));
}

std::span<const Setting> Settings() {
  static const std::vector<Setting> all = [] {
    std::vector<Setting> rows(kSettings.begin(), kSettings.end());
    rows.insert(rows.end(), SecurityRows().begin(), SecurityRows().end());
    return rows;
  }();
  return all;
}

const Setting* FindSetting(std::string_view name) {
  for (const Setting& setting : Settings()) {
    if (setting.name == name) {
      return &setting;
    }
  }
  return nullptr;
}

std::string EnvironmentName(std::string_view setting) {
  std::string name = "KVORUM_";
  for (const char c : setting) {
    if (c == '-') {
      name.push_back('_');
    } else {
      name.push_back(c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c);
    }
  }
  return name;
}

std::string_view NearestSetting(std::string_view name) {
  std::string wanted(name.substr(0, kMaxTextBytes / 16));
  std::transform(wanted.begin(), wanted.end(), wanted.begin(), [](char c) {
    return c == '_' ? '-' : c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  });
  std::string_view nearest;
  size_t best = std::max<size_t>(3, wanted.size() / 2) + 1;
  for (const Setting& setting : Settings()) {
    const size_t distance = EditDistance(wanted, setting.name);
    if (distance < best) {
      best = distance;
      nearest = setting.name;
    }
  }
  return nearest;
}

}  // namespace kvorum
