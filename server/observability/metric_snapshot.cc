#include "server/observability/metric_snapshot.h"

#include <fmt/format.h>
#include <prometheus/text_serializer.h>

#include <algorithm>
#include <iterator>
#include <sstream>
#include <utility>

#include "server/base/check.h"

namespace kvorum {
namespace {

const MetricInfo& InfoOf(const prometheus::MetricFamily& family) {
  const auto* info = std::find_if(kMetrics.begin(), kMetrics.end(),
                                  [&](const MetricInfo& row) { return row.name == family.name; });
  KVORUM_CHECK(info != kMetrics.end(), "{} is not in metric_table.h", family.name);
  return *info;
}

// Returns `family` with the name and type that earlier releases used.
prometheus::MetricFamily Renamed(prometheus::MetricFamily family, const MetricInfo& info) {
  family.name = info.old_name;
  family.help = fmt::format("Old name of {}", info.name);
  if (family.type != info.old_type) {
    family.type = info.old_type;
    for (prometheus::ClientMetric& metric : family.metric) {
      metric.gauge.value = metric.counter.value;
    }
  }
  return family;
}

}  // namespace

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

std::string MetricSnapshot::ToText(bool with_old_names) const {
  std::vector<prometheus::MetricFamily> shown;
  std::vector<prometheus::MetricFamily> old;
  for (const prometheus::MetricFamily& family : families_) {
    const MetricInfo& info = InfoOf(family);
    if (info.name != info.old_name) {
      shown.push_back(family);
    }
    if (with_old_names && !info.old_name.empty()) {
      old.push_back(info.name == info.old_name ? family : Renamed(family, info));
    }
  }
  std::move(old.begin(), old.end(), std::back_inserter(shown));
  if (kraft_values_.has_value()) {
    std::vector<prometheus::MetricFamily> aliases = KraftMetrics(families_, *kraft_values_);
    std::move(aliases.begin(), aliases.end(), std::back_inserter(shown));
  }
  std::ostringstream text;
  prometheus::TextSerializer().Serialize(text, shown);
  return text.str();
}

}  // namespace kvorum
