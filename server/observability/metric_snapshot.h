#pragma once

#include <prometheus/client_metric.h>
#include <prometheus/metric_family.h>
#include <prometheus/registry.h>

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/observability/kraft_metrics.h"
#include "server/observability/metric_table.h"

namespace kvorum {

// Collects the values for one scrape and formats them as text. Not thread-safe.
class MetricSnapshot {
 public:
  using Labels = std::vector<prometheus::ClientMetric::Label>;

  // REQUIRES: values of one metric are added one after the other.
  void Add(MetricId metric, double value, Labels labels = {});
  // Adds 1 for `current` and 0 for the other states, under the label "state".
  void AddStates(MetricId metric, std::span<const std::string_view> states,
                 std::string_view current);
  // Adds all metrics of `registry`. Their names must be in metric_table.h.
  void Add(const prometheus::Registry& registry);
  // Makes the text include the metrics of kraft_metrics.h.
  void AddKraftNames(const KraftValues& values) { kraft_values_ = values; }

  // Formats the values for Prometheus.
  std::string ToText() const;

 private:
  std::vector<prometheus::MetricFamily> families_;
  std::optional<KraftValues> kraft_values_;
};

}  // namespace kvorum
