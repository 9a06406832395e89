#include "server/observability/store_metrics.h"

#include "server/metadata/entries/entry_limits.h"

namespace kvorum {
namespace {

void AddEntryUsage(MetricId metric, const EntryUsage& usage, MetricSnapshot::Labels labels,
                   MetricSnapshot& page) {
  labels.push_back({"unit", "count"});
  page.Add(metric, static_cast<double>(usage.count), labels);
  labels.back().value = "bytes";
  page.Add(metric, static_cast<double>(usage.bytes), labels);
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
}

}  // namespace kvorum
