#include "server/observability/budget_metrics.h"

#include <cstddef>
#include <tuple>

namespace kvorum {
namespace {

// Adds one series for each unit in which `budget` has a limit.
void AddAmount(MetricId metric, const BudgetUsage& budget, Amount amount,
               const MetricSnapshot::Labels& more, MetricSnapshot& page) {
  for (const auto& [unit, limit, value] : {std::tuple{"count", budget.limit.count, amount.count},
                                           std::tuple{"bytes", budget.limit.bytes, amount.bytes}}) {
    if (limit != Budget::kUnlimited) {
      MetricSnapshot::Labels labels = {{"resource", budget.resource}, {"unit", unit}};
      labels.insert(labels.end(), more.begin(), more.end());
      page.Add(metric, static_cast<double>(value), labels);
    }
  }
}

}  // namespace

void AddBudgets(const std::vector<BudgetUsage>& budgets, MetricSnapshot& page) {
  for (const BudgetUsage& budget : budgets) {
    AddAmount("kvorum_limit", budget, budget.limit, {}, page);
  }
  for (const BudgetUsage& budget : budgets) {
    AddAmount("kvorum_limit_used", budget, budget.used, {}, page);
  }
  for (const BudgetUsage& budget : budgets) {
    for (const BudgetUsage::Consumer& consumer : budget.largest) {
      AddAmount("kvorum_limit_largest_consumer", budget, consumer.used, {{"owner", consumer.owner}},
                page);
    }
  }
  for (const BudgetUsage& budget : budgets) {
    page.Add("kvorum_limit_refusals_total", static_cast<double>(budget.refusals),
             {{"resource", budget.resource}});
  }
}

}  // namespace kvorum
