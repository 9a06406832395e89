#include "server/etcd/front/merged_reports.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace kvorum::etcd {

std::vector<TenantActivity> MergeActivity(std::span<const std::vector<TenantActivity>> fronts) {
  std::map<std::string, TenantActivity> sums;
  for (const std::vector<TenantActivity>& front : fronts) {
    for (const TenantActivity& part : front) {
      TenantActivity& sum = sums[part.name];
      sum.name = part.name;
      sum.calls += part.calls;
      sum.refusals += part.refusals;
      sum.watches += part.watches;
      sum.cancelled_watches += part.cancelled_watches;
      sum.history_age = std::max(sum.history_age, part.history_age);
      sum.received_bytes += part.received_bytes;
      sum.sent_bytes += part.sent_bytes;
      sum.work += part.work;
      sum.connections += part.connections;
    }
  }
  std::vector<TenantActivity> all;
  all.reserve(sums.size());
  for (auto& [name, sum] : sums) {
    all.push_back(std::move(sum));
  }
  return all;
}

}  // namespace kvorum::etcd
