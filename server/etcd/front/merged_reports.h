#pragma once

#include <span>
#include <vector>

#include "kvorum/v1/diagnosis.pb.h"
#include "server/etcd/front/front.h"

// Adds up the reports of a member's fronts. The results are ordered by the tenants' names.
namespace kvorum::etcd {

std::vector<TenantActivity> MergeActivity(std::span<const std::vector<TenantActivity>> fronts);

// Keeps each tenant's `max_details` costliest users, addresses and prefixes. The fronts must report
// all of theirs, because a name can be the costliest in total without leading on any front.
v1::DescribeTrafficResponse MergeTraffic(std::span<const v1::DescribeTrafficResponse> fronts,
                                         int max_details);

}  // namespace kvorum::etcd
