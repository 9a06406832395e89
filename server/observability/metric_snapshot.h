#pragma once

#include <prometheus/client_metric.h>
#include <prometheus/metric_family.h>
#include <prometheus/registry.h>

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/observability/metric_table.h"

namespace kvorum {

// What one scrape is answered: values gathered from wherever they are, then their text. Used by one
// thread.
class MetricSnapshot {
 public:
  using Labels = std::vector<prometheus::ClientMetric::Label>;

  // REQUIRES: values of one metric are added one after the other.
  void Add(MetricId metric, double value, Labels labels = {});
  // 1 for `current` and 0 for the others, under the label "state".
  void AddStates(MetricId metric, std::span<const std::string_view> states,
                 std::string_view current);
  // All that `registry` holds. Its metrics have the names of the table.
  void Add(const prometheus::Registry& registry);

  // With the values once more under the names that earlier releases gave them, or without.
  std::string ToText(bool with_old_names) const;

 private:
  std::vector<prometheus::MetricFamily> families_;
};

}  // namespace kvorum
