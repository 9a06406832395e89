#include "server/observability/store_metrics.h"

#include "server/commands/entries/entry_limits.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum {
namespace {

void AddEntryUsage(MetricId metric, const EntryUsage& usage, MetricSnapshot::Labels labels,
                   MetricSnapshot& page) {
  labels.push_back({"unit", "count"});
  page.Add(metric, static_cast<double>(usage.count), labels);
  labels.back().value = "bytes";
  page.Add(metric, static_cast<double>(usage.bytes), labels);
}

void AddTenantMetrics(const TenantsImage& image, MetricSnapshot& page) {
  using tenants::Tenant;
  const auto add = [&](MetricId metric, const auto& value_of) {
    for (const auto& [name, id] : image.by_name) {
      page.Add(metric, static_cast<double>(value_of(*image.Find(id))), {{"tenant", name}});
    }
  };
  add("kvorum_tenant_bytes", [](const Tenant& one) { return one.keyspace.bytes(); });
  add("kvorum_tenant_max_bytes", [](const Tenant& one) { return one.settings->max_bytes(); });
  add("kvorum_tenant_history_bytes",
      [](const Tenant& one) { return one.keyspace.history_bytes(); });
  add("kvorum_tenant_max_history_bytes",
      [](const Tenant& one) { return one.settings->max_history_bytes(); });
  add("kvorum_tenant_keys", [](const Tenant& one) { return one.keyspace.keys().size(); });
  add("kvorum_tenant_leases", [](const Tenant& one) { return one.keyspace.leases().size(); });
  add("kvorum_tenant_revision", [](const Tenant& one) { return one.keyspace.revision().value(); });
}

}  // namespace

void AddStoreMetrics(const MetadataImage& image, MetricSnapshot& page) {
  AddEntryUsage("kvorum_store_used", image.entries().total, {}, page);
  AddEntryUsage("kvorum_store_limit", StoreLimits(image.store()), {}, page);
  // Kubernetes adds a label called "namespace" to every series.
  for (const auto& [name, usage] : image.entries().usage) {
    AddEntryUsage("kvorum_namespace_used", usage, {{"entry_namespace", name}}, page);
  }
  for (const auto& [name, usage] : image.entries().usage) {
    AddEntryUsage("kvorum_namespace_limit", NamespaceLimits(image.store(), name),
                  {{"entry_namespace", name}}, page);
  }
  AddTenantMetrics(image.tenants(), page);
}

}  // namespace kvorum
