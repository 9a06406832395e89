#include "server/observability/metric_snapshot.h"

#include <prometheus/text_serializer.h>

#include <algorithm>
#include <iterator>
#include <sstream>
#include <utility>

namespace kvorum {
void MetricSnapshot::Add(MetricId metric, double value, Labels labels) {
  if (families_.empty() || families_.back().name != metric->name) {
    families_.push_back({.name = std::string(metric->name),
                         .help = std::string(metric->help),
                         .type = metric->type,
                         .metric = {}});
  }
  prometheus::ClientMetric& added = families_.back().metric.emplace_back();
  added.label = std::move(labels);
  added.gauge.value = value;
  added.counter.value = value;  // the family's type selects which field is read
}

void MetricSnapshot::AddStates(MetricId metric, std::span<const std::string_view> states,
                               std::string_view current) {
  for (const std::string_view state : states) {
    Add(metric, state == current ? 1 : 0, {{"state", std::string(state)}});
  }
}

void MetricSnapshot::Add(const prometheus::Registry& registry) {
  std::vector<prometheus::MetricFamily> families = registry.Collect();
  std::move(families.begin(), families.end(), std::back_inserter(families_));
}

std::string MetricSnapshot::ToText() const {
  std::vector<prometheus::MetricFamily> shown = families_;
  if (kraft_values_.has_value()) {
    std::vector<prometheus::MetricFamily> aliases = KraftMetrics(families_, *kraft_values_);
    std::move(aliases.begin(), aliases.end(), std::back_inserter(shown));
  }
  std::ostringstream text;
  prometheus::TextSerializer().Serialize(text, shown);
  return text.str();
}

}  // namespace kvorum
