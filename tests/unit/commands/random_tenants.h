#pragma once

#include <gtest/gtest.h>

#include <string>

#include "server/commands/tenants/tenant_writes.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {

inline v1::TenantWrite RandomTenantWrite(const tenants::Tenant& tenant, Random& random) {
  v1::TenantWrite write;
  write.set_tenant_id(tenant.id().value());
  write.set_principal("User:t");
  switch (random.Below(6)) {
    case 0:
      write.mutable_grant()->set_lease_id(1);
      break;
    case 1:
      write.set_revoke_lease(1);
      break;
    case 2:
      write.set_compact_revision(tenant.keyspace.revision().value());
      break;
    case 3:
      write.mutable_member()->set_url("http://one:" + std::to_string(random.Below(2)));
      break;
    default:
      auto& put = *write.mutable_transaction()->add_success()->mutable_put();
      put.set_key(std::to_string(random.Below(3)));
      put.set_lease(random.Between(0, 1));
  }
  return write;
}

// Takes the tenant "t" one step through its life: an import, some writes, and its deletion.
inline void ChangeTenantRandomly(World& world, Random& random) {
  const TenantsImage& image = world.image().tenants();
  if (image.by_id.empty()) {
    v1::CreateTenantRequest create;
    create.set_name("t");
    create.add_bindings()->set_principal("User:t");
    v1::ImportTenantRequest step;
    step.set_name("t");
    step.set_import_id(1);
    step.mutable_begin()->set_revision(9);
    ASSERT_TRUE(world.Run(create).ok() && world.Run(step).ok());
    v1::TenantLeaseRecord& lease = *step.mutable_content()->add_leases();
    lease.set_lease_id(2);
    lease.set_ttl_seconds(60);
    ASSERT_TRUE(world.Run(step).ok());
    step.mutable_finish()->set_lease_count(1);
    ASSERT_TRUE(world.Run(step).ok());
    return;
  }
  const tenants::Tenant& tenant = *image.by_id.front().value;
  v1::MetadataRecord record;
  if (image.by_name.empty() && tenant.keyspace.empty()) {
    record.mutable_remove_tenant()->set_tenant_id(tenant.id().value());
  } else if (image.by_name.empty()) {
    record.mutable_tenant_purge()->set_tenant_id(tenant.id().value());
    record.mutable_tenant_purge()->set_count(5);
  } else if (random.OneIn(1, 8)) {
    v1::DeleteTenantRequest deletion;
    deletion.set_name("t");
    ASSERT_TRUE(world.Run(deletion).ok());
  } else {
    record = tenants::DecideWrite(world.image(), 0, {}, RandomTenantWrite(tenant, random)).record;
  }
  if (record.record_case() != v1::MetadataRecord::RECORD_NOT_SET) {
    world.Apply({record});
  }
}

}  // namespace kvorum
