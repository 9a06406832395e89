#include "server/daemon/etcd_setup.h"

#include <chrono>
#include <optional>

#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/config/listeners.h"
#include "server/daemon/cpu_limit.h"
#include "server/daemon/memory_limit.h"
#include "server/offline/format.h"
#include "server/security/secure_bytes.h"

namespace kvorum {

void AddEtcdSettings(const ServerConfig& config, NodeConfig& node) {
  node.etcd_url = EtcdUrl(config);
  node.controller.policy.secure_bytes = &SecureBytes;
  node.controller.policy.first_tenant_port = config.etcd_first_tenant_port;
  node.controller.policy.last_tenant_port = config.etcd_last_tenant_port;
  node.controller.policy.is_etcd_plaintext =
      config.etcd_listener.has_value() && !EtcdHasTls(config);
  node.controller.policy.has_etcd_certificates = !config.etcd_certificates_directory.empty();
  if (config.etcd_first_tenant_port != 0) {
    node.etcd_port_offset = static_cast<int32_t>(config.etcd_port_offset);
  }
}

void ReportPortCertificates(const ServerConfig& config, const rpc::Security& security,
                            NodeConfig& node) {
  if (!config.etcd_listener.has_value()) {
    return;
  }
  node.controller.port_certificate_expiry_ms =
      [all = security.port_certificates()](const std::string& name) {
        return (all == nullptr ? std::nullopt : all->ExpiryOf(name))
            .transform([](tls::Time end) -> int64_t {
              return end.time_since_epoch() / std::chrono::milliseconds(1);
            });
      };
}

std::unique_ptr<etcd::EtcdListener> MakeEtcdListener(const ServerConfig& config,
                                                     const MetaProperties& properties,
                                                     const std::shared_ptr<rpc::Security>& security,
                                                     NodeRunner& runner, RequestObserver& observer,
                                                     DenialObserver& denials) {
  if (!config.etcd_listener.has_value()) {
    return nullptr;
  }
  const auto max_request_bytes = static_cast<size_t>(config.etcd_max_request_bytes);
  const size_t loops = config.etcd_loops > 0
                           ? static_cast<size_t>(config.etcd_loops)
                           : EtcdLoopsFor(LimitCoresByCgroup(CountAllowedCores()));
  LogInfo("etcd", "the listener runs {} {}", loops, loops == 1 ? "loop" : "loops");
  return std::make_unique<etcd::EtcdListener>(
      etcd::FrontConfig{.node_id = properties.node_id,
                        .generation = properties.generation,
                        .url = EtcdUrl(config),
                        .max_request_bytes = max_request_bytes,
                        .max_txn_operations = static_cast<int>(config.etcd_max_txn_ops),
                        .budget_bytes = EtcdBudgetBytesOf(MemoryOf(config)),
                        .budgets = &runner.budgets(),
                        .denials = &denials,
                        .first_tenant_port = config.etcd_first_tenant_port,
                        .last_tenant_port = config.etcd_last_tenant_port,
                        .port_offset = static_cast<int32_t>(config.etcd_port_offset),
                        .port_certificates = security->port_certificates()},
      etcd::Server::Options{
          .security = config.security,
          .certificates = security->etcd_folder(),
          .loops = loops,
          .max_connections = static_cast<size_t>(config.client_max_connections),
          .max_request_bytes = max_request_bytes,
          .budgets = &runner.budgets(),
          .on_first_expiry =
              [security](std::optional<Validity> first) { security->SetFirstClientExpiry(first); }},
      runner, observer, RandomSeed());
}

absl::StatusOr<v1::DescribeTrafficResponse> AskTraffic(etcd::EtcdListener* listener, NodeId self,
                                                       const v1::DescribeTrafficRequest& request) {
  constexpr Duration kTrafficTimeout = std::chrono::milliseconds(500);
  v1::DescribeTrafficResponse response;
  if (listener != nullptr) {
    KVORUM_ASSIGN_OR_RETURN(response, listener->DescribeTraffic(request, kTrafficTimeout));
  }
  response.set_node_id(self.value());
  return response;
}

void AddEtcdMetrics(const etcd::EtcdListener::Numbers& numbers, MetricSnapshot& page) {
  using Seconds = std::chrono::duration<double>;
  using etcd::TenantActivity;
  page.Add("kvorum_etcd_connections", static_cast<double>(numbers.server.connections));
  page.Add("kvorum_etcd_loop_busy_seconds_total", Seconds(numbers.server.busy_time).count());
  page.Add("kvorum_etcd_loop_delay_seconds", Seconds(numbers.server.delay).count());
  const auto add = [&](MetricId metric, int64_t TenantActivity::* number) {
    for (const TenantActivity& tenant : numbers.tenants) {
      page.Add(metric, static_cast<double>(tenant.*number), {{"tenant", tenant.name}});
    }
  };
  add("kvorum_tenant_calls_total", &TenantActivity::calls);
  add("kvorum_tenant_received_bytes_total", &TenantActivity::received_bytes);
  add("kvorum_tenant_sent_bytes_total", &TenantActivity::sent_bytes);
  add("kvorum_tenant_work_total", &TenantActivity::work);
  add("kvorum_tenant_refusals_total", &TenantActivity::refusals);
  add("kvorum_tenant_connections", &TenantActivity::connections);
  add("kvorum_tenant_watches", &TenantActivity::watches);
  add("kvorum_tenant_cancelled_watches_total", &TenantActivity::cancelled_watches);
  for (const TenantActivity& tenant : numbers.tenants) {
    page.Add("kvorum_tenant_oldest_change_age_seconds", Seconds(tenant.history_age).count(),
             {{"tenant", tenant.name}});
  }
  for (const auto& [name, expiry] : numbers.ca_expiries) {
    page.Add("kvorum_tenant_client_ca_expiry_seconds",
             Seconds(expiry - std::chrono::system_clock::now()).count(), {{"tenant", name}});
  }
}

}  // namespace kvorum
