#pragma once

#include <cstddef>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/features/features_image.h"

// The form and the size of a tenant's users and roles. They are all in one record, so the limits
// bound the work of each change.
namespace kvorum::tenants {

inline constexpr int kMaxUsers = 1'000;
inline constexpr int kMaxRoles = 1'000;
inline constexpr size_t kMaxUserNameBytes = 250;
inline constexpr size_t kMaxSettingsBytes = size_t{512} << 10;
// Each permission counts with its keys and 64 bytes, once for each user that has it.
inline constexpr size_t kMaxGrantedBytes = size_t{2} << 20;
inline constexpr int kMaxBcryptCost = 14;

// Returns true if `name` can be that of a user or a role.
bool IsValidUserName(std::string_view name);
// Returns true for a complete SCRAM key, or a bcrypt hash with an acceptable cost.
bool IsValidPassword(const v1::TenantBinding::Password& password);
// Returns true if the permission's range has a key.
bool IsValidPermission(const v1::TenantRole::Permission& permission);

bool IsWithinUserLimits(const v1::TenantRecord& settings);
inline constexpr char kUserLimitsText[] =
    "a tenant has at most 1000 users and 1000 roles, with 512 KiB in all, and its users have at "
    "most 2 MiB of permissions; delete some";

// Returns `password` without the fields that the metadata level cannot store.
v1::TenantBinding::Password StorablePassword(const FeaturesImage& features,
                                             v1::TenantBinding::Password password);
// Lets an unchanged password, whose tokens must stay valid, get the export hash of `same`.
void AddMissingEtcdHash(const v1::TenantBinding::Password& same,
                        v1::TenantBinding::Password& stored);

}  // namespace kvorum::tenants
