#include "server/admin/security_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <optional>

#include "server/config/listeners.h"
#include "server/rpc/compat/library_setup.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {
namespace {

// Returns nullopt if the node id has not been assigned yet.
std::optional<NodeId> NodeIdOf(const ServerConfig& config) {
  const absl::StatusOr<MetaProperties> properties = ReadMetaProperties(config.data_dir);
  if (properties.ok()) {
    return properties->node_id;
  }
  return config.node_id.has_value() ? std::optional(NodeId(*config.node_id)) : std::nullopt;
}

}  // namespace

std::string OpenDoorWarning(const ServerConfig& config) {
  const SecuritySettings& security = config.security;
  if (!security.warnings.empty()) {
    return fmt::format("{}", fmt::join(security.warnings, "; "));
  }
  if (!security.is_open()) {
    return "";
  }
  std::string open;
  for (const auto& [name, address] : ListenersIn(config)) {
    if (name != "http-listener" && !address->is_loopback()) {
      open += (open.empty() ? "" : " or ") + address->ToString();
    }
  }
  if (open.empty()) {
    return "";
  }
  return fmt::format("whoever reaches {} can read and change everything; see {} in kvorumd.toml",
                     open,
                     security.has_tls() ? "tls-mode, which accepts plaintext," : "tls-directory");
}

void AddSecurity(const rpc::Security& security, MetricSnapshot& page) {
  const rpc::Security::Numbers numbers = security.numbers();
  page.Add("kvorum_security_open", numbers.is_open ? 1 : 0);
  if (!security.has_tls()) {
    return;
  }
  page.Add("kvorum_tls_files_valid", numbers.are_files_valid ? 1 : 0);
  for (const auto& certificate : numbers.certificates) {
    page.Add(
        "kvorum_tls_certificate_expiry_seconds", certificate.seconds_left,
        {{"listener", std::string(certificate.listener)}, {"of", std::string(certificate.of)}});
  }
  // A second loop, because the samples of one metric must be adjacent.
  for (const auto& certificate : numbers.certificates) {
    page.Add(
        "kvorum_tls_certificate_lifetime_seconds", certificate.lifetime_seconds,
        {{"listener", std::string(certificate.listener)}, {"of", std::string(certificate.of)}});
  }
  page.Add("kvorum_tls_handshake_failures_total",
           static_cast<double>(rpc::TlsHandshakeFailures() + numbers.refused_handshakes));
  for (const auto& [listener, count] : numbers.plaintext_connections) {
    page.Add("kvorum_plaintext_connections_total", static_cast<double>(count),
             {{"listener", std::string(listener)}});
  }
}

rpc::Security::Options SecurityOptionsOf(const ServerConfig& config) {
  return {.settings = config.security,
          .client_max_age = config.client_max_age,
          .client_host = ClientEndpoint(config).host,
          .controller_host = ControllerEndpoint(config).host,
          .node_id = NodeIdOf(config),
          .kafka_host = KafkaEndpoint(config).value_or(HostPort()).host,
          .shares_port = config.client_listener == config.controller_listener,
          .etcd_host = EtcdHasTls(config) ? EtcdEndpoint(config).value_or(HostPort()).host : "",
          .etcd_tls_directory = config.etcd_tls_directory,
          .etcd_certificates_directory = config.etcd_certificates_directory};
}

}  // namespace kvorum
