#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/commands/sessions/locks.h"
#include "tests/support/access.h"
#include "tests/support/requests.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {

// A cluster at the newest level, with short ways to write entries and to check permissions.
class StoreWorld : public testing::Test {
 protected:
  StoreWorld() { world_.Apply(BootstrapRecords(kMaxMetadataLevel)); }

  static v1::PutEntryRequest PutOf(const std::string& key, const std::string& value = "v",
                                   const std::string& name_space = "") {
    v1::PutEntryRequest request;
    request.set_namespace_(name_space);
    request.set_key(key);
    request.set_value(value);
    return request;
  }
  static v1::PutExpiringEntryRequest ExpiringPutOf(const std::string& key, int64_t seconds) {
    v1::PutExpiringEntryRequest request;
    request.set_key(key);
    request.mutable_ttl()->set_seconds(seconds);
    return request;
  }
  void PutAll(const std::vector<std::string>& keys) {
    for (const std::string& key : keys) {
      ASSERT_TRUE(world_.Run(PutOf(key)).ok()) << key;
    }
  }
  void Remove(const std::string& key) {
    v1::DeleteEntryRequest request;
    request.set_key(key);
    ASSERT_TRUE(world_.Run(request).ok()) << key;
  }
  absl::StatusOr<v1::GetEntryResponse> Fetch(const std::string& key) const {
    v1::GetEntryRequest request;
    request.set_key(key);
    return world_.Read(request);
  }
  // Opens a session, and acquires the lock with it.
  absl::Status Lock(const std::string& key, const std::string& name_space = "",
                    const std::string& value = "") {
    v1::OpenSessionRequest open;
    open.mutable_ttl()->set_seconds(60);
    v1::AcquireLockRequest request;
    request.set_session_id(world_.Run(open)->session_id());
    request.set_namespace_(name_space);
    request.set_key(key);
    request.set_value(value);
    const auto result = AcquireLock(world_.context(), request, /*is_willing_to_wait=*/false);
    if (result.ok()) {
      world_.Apply(result->records);
    }
    return result.status();
  }
  // Runs a transaction that writes outside the tested keys, if `precondition` holds.
  absl::Status Require(const v1::Precondition& precondition) {
    v1::CommitRequest request;
    *request.add_preconditions() = precondition;
    *request.add_operations()->mutable_put_entry() = PutOf("k", "v", "elsewhere");
    return world_.Run(request).status();
  }
  void SetLevel(int32_t level) {
    v1::MetadataRecord record;
    record.mutable_feature_level()->set_name(kMetadataVersionFeature);
    record.mutable_feature_level()->set_level(level);
    world_.Apply({record});
  }

  // Allows alice `operation` on `name`, which is a prefix if it ends in a star.
  void Grant(v1::AclOperation operation, const std::string& name) {
    ASSERT_TRUE(
        world_.Run(CreateAcls({AllowUser("alice", operation, v1::ACL_RESOURCE_TYPE_ENTRY, name)}))
            .ok());
  }
  template <typename Request>
  AuthorizationResult Check(const Request& request) const {
    return Authorize({.authorization = Authorization::kOn}, AuthorizationContext(world_.image()),
                     alice_, request);
  }

  const CallerPtr alice_ = UserCaller("alice");
  World world_;
};

}  // namespace kvorum
