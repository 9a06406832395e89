#include "server/observability/kraft_metrics.h"

#include <algorithm>

namespace kvorum {
namespace {

// KRaft reports only the current role, and names the label after the metric.
void KeepCurrentRole(prometheus::MetricFamily& roles) {
  std::erase_if(roles.metric, [](const auto& role) { return role.gauge.value == 0; });
  for (prometheus::ClientMetric& role : roles.metric) {
    role.label.front().name = "current_state";
  }
}

}  // namespace

std::vector<prometheus::MetricFamily> KraftMetrics(std::span<const prometheus::MetricFamily> ours,
                                                   const KraftValues& values) {
  std::vector<prometheus::MetricFamily> families;
  for (const KraftAlias& alias : kKraftAliases) {
    prometheus::MetricFamily family;
    if (alias.value != nullptr) {
      family.type = prometheus::MetricType::Gauge;
      family.metric.emplace_back().gauge.value = values.*alias.value;
    } else {
      const auto source = std::find_if(ours.begin(), ours.end(),
                                       [&](const auto& our) { return our.name == alias.source; });
      if (source == ours.end()) {
        continue;
      }
      family = *source;
    }
    if (alias.source == "kvorum_raft_state") {
      KeepCurrentRole(family);
    }
    family.help = alias.help;
    for (const std::string_view name : {alias.name, alias.other_name}) {
      if (!name.empty()) {
        family.name = name;
        families.push_back(family);
      }
    }
  }
  return families;
}

}  // namespace kvorum
