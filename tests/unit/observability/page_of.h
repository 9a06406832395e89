#pragma once

#include <string>

#include "server/observability/metrics.h"

namespace kvorum {

// Returns the page that a scrape of `metrics` would get.
inline std::string PageOf(const Metrics& metrics) {
  MetricSnapshot page;
  metrics.AddTo(page);
  return page.ToText();
}

}  // namespace kvorum
