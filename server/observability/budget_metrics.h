#pragma once

#include <vector>

#include "server/base/budget.h"
#include "server/observability/metric_snapshot.h"

namespace kvorum {

// Adds the limit, the usage, the refusals and the largest consumers of each shared resource.
void AddBudgets(const std::vector<BudgetUsage>& budgets, MetricSnapshot& page);

}  // namespace kvorum
