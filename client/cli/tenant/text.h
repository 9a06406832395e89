#pragma once

#include <cstdint>
#include <ostream>
#include <string>
#include <string_view>

#include "kvorum/v1/quorum.pb.h"
#include "kvorum/v1/tenant.pb.h"

namespace kvorum::client::cli {

// Returns a size such as "512 B" or "1.5 GiB".
std::string TenantSizeText(int64_t bytes);

// Returns a text such as "1 key" or "2 keys".
std::string TenantCountText(int64_t count, std::string_view noun);

// Returns the limits, and the memory and the disk that each controller needs for a full tenant.
std::string TenantCostText(const v1::TenantInfo& tenant);
// Returns lines that warn if all limits together exceed the memory or the disk, or else nothing.
std::string OvercommitText(const v1::DataPlaneStatus::Room& room);

// Returns a text such as "read", "read, write" or "role shop".
std::string TenantAccessText(const v1::TenantInfo::Binding& binding);

void PrintTenantTable(std::ostream& out, const v1::ListTenantsResponse& list);
void PrintTenantDetails(std::ostream& out, const v1::TenantInfo& tenant);

// Prints the part of `kvorumctl status` about tenants, which is empty if there are none.
void PrintTenantStatus(std::ostream& out, const v1::ListTenantsResponse& list);

}  // namespace kvorum::client::cli
