#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "kvorum/v1/diagnosis.pb.h"

namespace kvorum {
namespace traffic_internal {

using Rates = v1::TenantTraffic::Rates;

inline void AddRates(const Rates& part, Rates& sum) {
  sum.set_name(part.name());
  sum.set_calls(sum.calls() + part.calls());
  sum.set_received_bytes(sum.received_bytes() + part.received_bytes());
  sum.set_sent_bytes(sum.sent_bytes() + part.sent_bytes());
  sum.set_work(sum.work() + part.work());
}

// Adds up the entries with equal names, and keeps the `limit` costliest.
inline void KeepCostliest(int limit, google::protobuf::RepeatedPtrField<Rates>& list) {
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

}  // namespace traffic_internal

// Adds up the traffic of a member's loops, or of a cluster's members. The tenants are sorted by
// name, and each keeps its `max_details` costliest users, addresses and prefixes. Ask the parts for
// more, because a name can be the costliest in total without leading in any part.
inline v1::DescribeTrafficResponse MergeTraffic(std::span<const v1::DescribeTrafficResponse> parts,
                                                int max_details) {
  std::map<std::string, v1::TenantTraffic> sums;
  for (const v1::DescribeTrafficResponse& answer : parts) {
    for (const v1::TenantTraffic& part : answer.tenants()) {
      v1::TenantTraffic& sum = sums[part.tenant()];
      sum.set_tenant(part.tenant());
      sum.set_watches(sum.watches() + part.watches());
      sum.set_connections(sum.connections() + part.connections());
      traffic_internal::AddRates(part.total(), *sum.mutable_total());
      sum.mutable_users()->MergeFrom(part.users());
      sum.mutable_addresses()->MergeFrom(part.addresses());
      sum.mutable_prefixes()->MergeFrom(part.prefixes());
    }
  }
  v1::DescribeTrafficResponse response;
  for (auto& [name, sum] : sums) {
    traffic_internal::KeepCostliest(max_details, *sum.mutable_users());
    traffic_internal::KeepCostliest(max_details, *sum.mutable_addresses());
    traffic_internal::KeepCostliest(max_details, *sum.mutable_prefixes());
    *response.add_tenants() = std::move(sum);
  }
  return response;
}

}  // namespace kvorum
