#pragma once

#include <span>
#include <vector>

#include "server/etcd/front/front.h"

// Adds up the reports of a member's fronts. The results are ordered by the tenants' names.
namespace kvorum::etcd {

std::vector<TenantActivity> MergeActivity(std::span<const std::vector<TenantActivity>> fronts);

}  // namespace kvorum::etcd
