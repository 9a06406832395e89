#include "server/etcd/front/merged_reports.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace kvorum::etcd {
namespace {

using Rates = v1::TenantTraffic::Rates;

void AddRates(const Rates& part, Rates& sum) {
  sum.set_name(part.name());
  sum.set_calls(sum.calls() + part.calls());
  sum.set_received_bytes(sum.received_bytes() + part.received_bytes());
  sum.set_sent_bytes(sum.sent_bytes() + part.sent_bytes());
  sum.set_work(sum.work() + part.work());
}

// Adds up the entries with equal names, and keeps the `limit` costliest.
void KeepCostliest(int limit, google::protobuf::RepeatedPtrField<Rates>& list) {
  std::map<std::string, Rates> sums;
  for (const Rates& part : list) {
    AddRates(part, sums[part.name()]);
  }
  std::vector<Rates> sorted;
  sorted.reserve(sums.size());
  for (auto& [name, sum] : sums) {
    sorted.push_back(std::move(sum));
  }
  std::ranges::stable_sort(sorted, std::greater(), &Rates::work);
  sorted.resize(std::min(sorted.size(), static_cast<size_t>(std::max(limit, 0))));
  list.Assign(sorted.begin(), sorted.end());
}

}  // namespace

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

v1::DescribeTrafficResponse MergeTraffic(std::span<const v1::DescribeTrafficResponse> fronts,
                                         int max_details) {
  std::map<std::string, v1::TenantTraffic> sums;
  for (const v1::DescribeTrafficResponse& front : fronts) {
    for (const v1::TenantTraffic& part : front.tenants()) {
      v1::TenantTraffic& sum = sums[part.tenant()];
      sum.set_tenant(part.tenant());
      sum.set_watches(sum.watches() + part.watches());
      sum.set_connections(sum.connections() + part.connections());
      AddRates(part.total(), *sum.mutable_total());
      sum.mutable_users()->MergeFrom(part.users());
      sum.mutable_addresses()->MergeFrom(part.addresses());
      sum.mutable_prefixes()->MergeFrom(part.prefixes());
    }
  }
  v1::DescribeTrafficResponse response;
  for (auto& [name, sum] : sums) {
    KeepCostliest(max_details, *sum.mutable_users());
    KeepCostliest(max_details, *sum.mutable_addresses());
    KeepCostliest(max_details, *sum.mutable_prefixes());
    *response.add_tenants() = std::move(sum);
  }
  return response;
}

}  // namespace kvorum::etcd
