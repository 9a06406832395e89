#pragma once

#include <string>

#include "server/observability/metrics.h"

namespace kvorum {

// Returns the page that a scrape of `metrics` would get.
inline std::string PageOf(const Metrics& metrics, bool with_old_names = false) {
  MetricSnapshot page;
  metrics.AddTo(page);
  return page.ToText(with_old_names);
}

}  // namespace kvorum
