#pragma once

#include <string>

#include "server/observability/metrics.h"

namespace kvorum {

// What a scrape would show of `metrics`.
inline std::string PageOf(const Metrics& metrics, bool with_old_names = false) {
  MetricSnapshot page;
  metrics.AddTo(page);
  return page.ToText(with_old_names);
}

}  // namespace kvorum
