#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>

#include "server/commands/tenants/tenant_writes.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/record_codec.h"
#include "storage/types/snapshot_manifest.h"
#include "tests/unit/commands/metadata_world.h"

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
                     int64_t lease = 0) {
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

  // Applies only the first record of a large revision.
  v1::TenantError BeginWrite(v1::TenantWrite write) {
    write.set_tenant_id(tenant().id().value());
    write.set_principal("User:app");
    WriteDecision decision = DecideWrite(world_.image(), 0, slice_, write);
    if (wall_ms_ != 0) {
      AddOrigin(wall_ms_, write.principal(), "10.0.0.1", decision.record);
    }
    if (decision.has_record()) {
      world_.Apply({decision.record});
    }
    return decision.error;
  }

  void ApplySlice() {
    v1::MetadataRecord record;
    *record.mutable_tenant_revision() = tenant().open->NextSlice(slice_);
    world_.Apply({record});
  }

  v1::TenantError Write(const v1::TenantWrite& write) {
    const v1::TenantError error = BeginWrite(write);
    while (tenant().open.has_value()) {
      ApplySlice();
    }
    return error;
  }

  // Puts the keys k000000, k000001 and so on.
  void Fill(int count, int64_t lease = 0) {
    for (int first = 0; first < count; first += 1'000) {
      v1::TenantWrite write;
      for (int i = first; i < std::min(first + 1'000, count); ++i) {
        AddPut(write, fmt::format("k{:06}", i), "", lease);
      }
      ASSERT_EQ(Write(write), v1::TENANT_ERROR_NONE);
    }
  }

  v1::TenantError Put(const std::string& key, const std::string& value, int64_t lease = 0) {
    v1::TenantWrite write;
    AddPut(write, key, value, lease);
    return Write(write);
  }

  v1::TenantError Delete(const std::string& key, const std::string& end = "") {
    v1::TenantWrite write;
    AddDeletion(write, key, end);
    return Write(write);
  }

  v1::TenantError GrantLease(int64_t id) {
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

  void TrimTo(int64_t revision) {
    v1::MetadataRecord record;
    record.mutable_tenant_compaction()->set_tenant_id(tenant().settings->id());
    record.mutable_tenant_compaction()->set_compacted(revision);
    record.mutable_tenant_compaction()->set_trimmed(revision);
    world_.Apply({record});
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
  int32_t slice_ = 0;
  int64_t wall_ms_ = 0;  // of the next writes; 0 gives them no origin
};

}  // namespace kvorum::tenants
