#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "server/metadata/image_writer.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/tenants/tenant_writes.h"
#include "storage/types/snapshot_manifest.h"
#include "tests/unit/metadata/metadata_world.h"

namespace kvorum::tenants {

// A cluster at the newest level with the tenant "app", whose principal is User:app.
class TenantWorld : public ::testing::Test {
 protected:
  TenantWorld() {
    world_.Apply(BootstrapRecords(kMaxMetadataLevel));
    EXPECT_TRUE(world_.Run(Creation("app")).ok());
  }

  static v1::CreateTenantRequest Creation(const std::string& name) {
    v1::CreateTenantRequest request;
    request.set_name(name);
    request.add_bindings()->set_principal("User:" + name);
    return request;
  }

  static void AddPut(v1::TenantWrite& write, const std::string& key, const std::string& value,
                     LeaseId lease = 0) {
    v1::TenantTransaction::Put& put = *write.mutable_transaction()->add_success()->mutable_put();
    put.set_key(key);
    put.set_value(value);
    put.set_lease(lease);
  }

  static void AddDeletion(v1::TenantWrite& write, const std::string& key, const std::string& end) {
    auto& deletion = *write.mutable_transaction()->add_success()->mutable_deletion();
    deletion.set_key(key);
    deletion.set_range_end(end);
  }

  const Tenant& tenant() const { return *world_.image().tenants().FindByName("app"); }
  const Keyspace& keyspace() const { return tenant().keyspace; }

  v1::TenantError Write(v1::TenantWrite write, bool may_grow = true) {
    write.set_tenant_id(tenant().id());
    write.set_principal("User:app");
    const WriteDecision decision = DecideWrite(world_.image(), 0, may_grow, write);
    if (decision.has_record()) {
      world_.Apply({decision.record});
    }
    return decision.error;
  }

  v1::TenantError Put(const std::string& key, const std::string& value, LeaseId lease = 0) {
    v1::TenantWrite write;
    AddPut(write, key, value, lease);
    return Write(write);
  }

  v1::TenantError Delete(const std::string& key, const std::string& end = "") {
    v1::TenantWrite write;
    AddDeletion(write, key, end);
    return Write(write);
  }

  v1::TenantError GrantLease(LeaseId id) {
    v1::TenantWrite write;
    write.mutable_grant()->set_lease_id(id);
    return Write(write);
  }

  void Limit(int64_t bytes, int64_t history_bytes, int64_t leases = 0) {
    v1::AlterTenantRequest request;
    request.set_name("app");
    request.mutable_limits()->set_max_bytes(bytes);
    request.mutable_limits()->set_max_history_bytes(history_bytes);
    request.mutable_limits()->set_max_leases(leases);
    ASSERT_TRUE(world_.Run(request).ok());
  }

  // Returns the image that a snapshot of `image` loads as.
  static std::shared_ptr<const MetadataImage> Reload(
      const std::shared_ptr<const MetadataImage>& image) {
    MetadataDelta delta(*MetadataImage::Empty());
    ImageChunker chunker(image, Audience::kControllers, 1'000);
    while (const std::optional<std::string> chunk = chunker.Next()) {
      EXPECT_LE(chunk->size(), kMaxSnapshotChunkBytes);
      EXPECT_TRUE(VisitRecords(*chunk, [&](v1::MetadataRecord& record) {
                    delta.Replay(record, image->provenance().end_offset - 1);
                  }).ok());
    }
    return delta.Apply(image->provenance());
  }

  World world_;
};

}  // namespace kvorum::tenants
