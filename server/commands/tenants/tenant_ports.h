#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/tenant.pb.h"
#include "server/commands/common/command.h"

// The rules that give each port one tenant, or keep anonymous callers off a shared one.
namespace kvorum::tenants {

// Returns "shared", "main" or the number.
std::string PortText(int32_t port);

// Applies the fields of `request` that are set, and describes each effect in `effects`.
absl::Status ChangePort(const CommandContext& context, const v1::TenantPort& request,
                        v1::TenantRecord& record, std::vector<std::string>& effects);

// Checks the port of `record` against its final bindings and the other tenants. An anonymous tenant
// gets the main port here if it needs a port of its own.
absl::Status SettlePort(const MetadataImage& image, const v1::TenantPort& request,
                        v1::TenantRecord& record);

// Returns the record that registers a member with these settings, or nullopt if nothing changes.
std::optional<v1::EtcdMemberRecord> FindMemberChange(const TenantsImage& image,
                                                     const v1::EtcdMemberRecord& member);

}  // namespace kvorum::tenants
