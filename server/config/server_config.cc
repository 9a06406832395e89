#include "server/config/server_config.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/base/wildcard.h"
#include "server/config/listeners.h"

namespace kvorum {
namespace {

int64_t Millis(Duration duration) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

absl::Status CheckPorts(const ServerConfig& config) {
  const auto clash = [](const HostPort& a, const HostPort& b) {
    return a.port != 0 && a.port == b.port &&
           (a.host == b.host || a.is_wildcard() || b.is_wildcard());
  };
  const auto listeners = ListenersIn(config);
  for (auto first = listeners.begin(); first != listeners.end(); ++first) {
    for (auto second = std::next(first); second != listeners.end(); ++second) {
      if (clash(*first->address, *second->address)) {
        return InvalidRequest(fmt::format("{} {} and {} {} are the same address", first->name,
                                          first->address->ToString(), second->name,
                                          second->address->ToString()));
      }
    }
  }
  return absl::OkStatus();
}

absl::Status CheckKafka(const ServerConfig& config) {
  if (!config.kafka_listener.has_value()) {
    return config.kafka_advertised.has_value()
               ? InvalidRequest("kafka-advertised needs kafka-listener")
               : absl::OkStatus();
  }
  const KafkaSecuritySettings& kafka = config.security.kafka;
  const std::string_view needs_tls = !kafka.tls_directory.empty()     ? "kafka-tls-directory"
                                     : !kafka.sasl_mechanisms.empty() ? "kafka-authentication"
                                     : !kafka.naming.rules.empty() ? "kafka-principal-mapping-rules"
                                     : !kafka.super_users.empty()  ? "kafka-super-users"
                                                                   : "";
  if (!needs_tls.empty() && !config.security.has_tls()) {
    return InvalidRequest(fmt::format(
        "{} needs tls-directory, because without it no listener authenticates its clients",
        needs_tls));
  }
  if (std::find(kafka.super_users.begin(), kafka.super_users.end(), "User:*") !=
      kafka.super_users.end()) {
    return InvalidRequest("kafka-super-users has no wildcard; name each user");
  }
  return absl::OkStatus();
}

absl::Status CheckTenantPorts(const ServerConfig& config) {
  if (config.etcd_first_tenant_port == 0) {
    return absl::OkStatus();
  }
  const int64_t first = config.etcd_first_tenant_port + config.etcd_port_offset;
  const int64_t last = config.etcd_last_tenant_port + config.etcd_port_offset;
  if (last > UINT16_MAX) {
    return InvalidRequest("etcd-port-offset moves etcd-tenant-ports above 65535; lower either");
  }
  for (const auto& [name, address] : ListenersIn(config)) {
    if (address->port >= first && address->port <= last) {
      return InvalidRequest(fmt::format(
          "the tenants' ports {} to {} include that of {}; change etcd-tenant-ports or "
          "etcd-port-offset",
          first, last, name));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckEtcd(const ServerConfig& config) {
  KVORUM_RETURN_IF_ERROR(CheckTenantPorts(config));
  if (!config.etcd_listener.has_value()) {
    return config.etcd_advertised.has_value()
               ? InvalidRequest("etcd-advertised needs etcd-listener")
               : absl::OkStatus();
  }
  if (config.kafka_listener.has_value()) {
    return InvalidRequest(
        "etcd-listener and kafka-listener exclude each other, because a hand-back to Kafka could "
        "not keep the tenants; use a separate cluster for each");
  }
  if (!config.etcd_certificates_directory.empty() && !EtcdHasTls(config)) {
    return InvalidRequest("etcd-certificates-directory needs TLS on etcd-listener; set tls-directory");
  }
  if (EtcdHasTls(config) && !config.security.has_tls()) {
    return InvalidRequest(
        "etcd-tls-directory needs tls-directory, because without it any client of client-listener "
        "can read and rebind the tenants");
  }
  return absl::OkStatus();
}

absl::Status CheckAdvertised(std::string_view key, const std::optional<HostPort>& address) {
  if (address.has_value() && address->port == 0) {
    return InvalidRequest(fmt::format("{} must name a port, not 0", key));
  }
  if (address.has_value() && address->is_wildcard()) {
    return InvalidRequest(fmt::format(
        "{} {} is not an address that others can connect to; name a host or address of this "
        "machine",
        key, address->ToString()));
  }
  return absl::OkStatus();
}

absl::Status CheckTls(const SecuritySettings& security) {
  const auto needs_directory = [&security](std::string_view key, bool is_set) {
    return !is_set || security.has_tls()
               ? absl::OkStatus()
               : InvalidRequest(fmt::format(
                     "{} needs a tls-directory; without one, all connections are plaintext", key));
  };
  KVORUM_RETURN_IF_ERROR(needs_directory("tls-ca-file", !security.tls_ca_file.empty()));
  return needs_directory("tls-controller-directory", !security.tls_controller_directory.empty());
}

// An id is read out of the principals of brokers, and nobody must be both.
absl::Status CheckRoles(const SecuritySettings& security) {
  const std::string& broker = security.broker_principal;
  const std::string& controller = security.controller_principal;
  if (std::count(broker.begin(), broker.end(), '*') != 1) {
    return InvalidRequest(fmt::format(
        "broker-principal \"{}\" must have one *, which stands for the broker id", broker));
  }
  if (std::count(controller.begin(), controller.end(), '*') > 1) {
    return InvalidRequest(fmt::format(
        "controller-principal \"{}\" may have one *, which stands for the node id", controller));
  }
  const auto id = MatchWildcard(broker, controller);
  if (id.has_value() && id->find_first_not_of("0123456789*") == std::string_view::npos) {
    return InvalidRequest(
        fmt::format("controller-principal \"{}\" overlaps with broker-principal \"{}\", so a "
                    "broker could impersonate a controller; use distinct patterns",
                    controller, broker));
  }
  return absl::OkStatus();
}

absl::Status CheckAuthorization(const SecuritySettings& security) {
  for (const std::string& user : security.super_users) {
    if (user == "User:*" || user == "User:ANONYMOUS") {
      return InvalidRequest(fmt::format(
          "super-users: {} does not identify a user; name each super-user explicitly", user));
    }
  }
  const std::string_view mode = AuthorizationModeName(security.authorization);
  if (security.authorization == AuthorizationMode::kOff) {
    return absl::OkStatus();
  }
  if (!security.has_tls()) {
    return InvalidRequest(
        fmt::format("authorization = \"{}\" needs a tls-directory, because callers are identified "
                    "by their certificates",
                    mode));
  }
  if (security.authorization == AuthorizationMode::kOn && security.accepts_plaintext()) {
    return InvalidRequest(fmt::format(
        "authorization = \"{}\" needs tls-mode = \"require\" (it is \"{}\"), because any plaintext "
        "client of the controller-listener could read and change everything",
        mode, TlsModeName(security.tls_mode)));
  }
  if (security.authorization == AuthorizationMode::kOn && security.super_users.empty()) {
    return InvalidRequest(
        fmt::format("authorization = \"{}\" needs super-users, because only a super-user can "
                    "create the first ACL",
                    mode));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ValidateRelations(const ServerConfig& config) {
  if (config.observer && config.quorum_bootstrap_servers.empty()) {
    return InvalidRequest(
        "observer needs quorum-bootstrap-servers: the controller listeners of the quorum that it "
        "follows");
  }
  if (config.auto_join && !config.observer &&
      (config.quorum_bootstrap_servers.empty() || !config.controller_advertised.has_value())) {
    return InvalidRequest(
        "auto-join needs quorum-bootstrap-servers to find the quorum, and controller-advertised "
        "for the address of the new voter");
  }
  KVORUM_RETURN_IF_ERROR(CheckAdvertised("client-advertised", config.client_advertised));
  KVORUM_RETURN_IF_ERROR(CheckAdvertised("controller-advertised", config.controller_advertised));
  KVORUM_RETURN_IF_ERROR(CheckAdvertised("kafka-advertised", config.kafka_advertised));
  KVORUM_RETURN_IF_ERROR(CheckAdvertised("etcd-advertised", config.etcd_advertised));
  KVORUM_RETURN_IF_ERROR(CheckKafka(config));
  KVORUM_RETURN_IF_ERROR(CheckEtcd(config));
  // A follower must be able to miss one whole long poll without calling an election.
  if (config.quorum_fetch_timeout <= 2 * config.quorum_fetch_max_wait) {
    return InvalidRequest(fmt::format(
        "quorum-fetch-timeout-ms ({}) must be more than twice quorum-fetch-max-wait-ms ({})",
        Millis(config.quorum_fetch_timeout), Millis(config.quorum_fetch_max_wait)));
  }
  if (config.quorum_retry_backoff >= config.quorum_election_timeout) {
    return InvalidRequest(fmt::format(
        "quorum-retry-backoff-ms ({}) must be less than quorum-election-timeout-ms ({})",
        Millis(config.quorum_retry_backoff), Millis(config.quorum_election_timeout)));
  }
  // A failover alone must not cost brokers their sessions.
  if (config.broker_session_timeout <= config.quorum_fetch_timeout) {
    return InvalidRequest(
        fmt::format("broker-session-timeout-ms ({}) must be more than quorum-fetch-timeout-ms ({})",
                    Millis(config.broker_session_timeout), Millis(config.quorum_fetch_timeout)));
  }
  if (config.stream_stall_timeout <= config.stream_bookmark_interval) {
    return InvalidRequest(fmt::format(
        "stream-stall-timeout-ms ({}) must be more than stream-bookmark-interval-ms ({})",
        Millis(config.stream_stall_timeout), Millis(config.stream_bookmark_interval)));
  }
  KVORUM_RETURN_IF_ERROR(CheckTls(config.security));
  KVORUM_RETURN_IF_ERROR(CheckRoles(config.security));
  KVORUM_RETURN_IF_ERROR(CheckAuthorization(config.security));
  return CheckPorts(config);
}

}  // namespace kvorum
