#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "server/controller/tenant_duty.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {

// An active controller with 10 MB of memory for data, and the tenants "app" and "other". Each has a
// port of its own, and a root user of its name.
class TenantDutyFixture : public ControllerFixture {
 protected:
  using Auth = v1::TenantAuthChange;

  TenantDutyFixture() {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    config.policy.first_tenant_port = 2400;
    config.policy.last_tenant_port = 2409;
    log.space.memory_capacity = 10'000'000;
    Activate();
    for (const auto& [name, port] : {std::pair("app", "2401"), std::pair("other", "2402")}) {
      v1::CreateTenantRequest request;
      request.set_name(name);
      request.mutable_port()->set_port(port);
      request.add_changes()->set_principal(fmt::format("User:{}", name));
      request.mutable_changes(0)->set_is_root(true);
      request.add_bindings()->set_principal(request.changes(0).principal());
      EXPECT_EQ(Run(request), absl::OkStatus());
    }
  }

  absl::Status Run(const Command& command) {
    const CommandHeard heard = Submit(command);
    CommitAll();
    return heard->status();
  }

  // Runs the timers, and commits what they append.
  void RunFor(Duration span) {
    const TimePoint end = now.now + span;
    for (; controller().NextDeadline() <= end; CommitAll()) {
      now.now = std::max(now.now, controller().NextDeadline());
      controller().HandleTimer(now);
    }
    now.now = end;
  }

  const tenants::Tenant& tenant(const std::string& name = "app") {
    return *controller().latest()->tenants().FindByName(name);
  }

  v1::TenantError Write(v1::TenantWrite write, const std::string& name = "app") {
    write.set_tenant_id(tenant(name).id().value());
    write.set_principal("User:" + name);
    v1::ForwardWritesRequest request;
    request.set_batch(++last_batch_);
    *request.add_writes() = std::move(write);
    const Offset end = log.log_end_offset();
    const auto heard = std::make_shared<Heard<v1::ForwardWritesResponse>>();
    controller().tenants().HandleWrites(now, request, Into(heard));
    CommitAll();
    const v1::ForwardWritesResponse& response = heard->reply.value().value();
    EXPECT_TRUE(log.log_end_offset() > end || !response.results().empty()) << "it had to wait";
    return response.results().empty() ? v1::TENANT_ERROR_NONE : response.results(0).error();
  }

  static v1::TenantWrite PutOf(const std::string& key, size_t value_bytes, int64_t lease = 0) {
    v1::TenantWrite write;
    v1::TenantTransaction::Put& put = *write.mutable_transaction()->add_success()->mutable_put();
    put.set_key(key);
    put.set_value(std::string(value_bytes, 'v'));
    put.set_lease(lease);
    return write;
  }

  static v1::TenantWrite DeletionOf(const std::string& key, const std::string& end = "") {
    v1::TenantWrite write;
    auto& deletion = *write.mutable_transaction()->add_success()->mutable_deletion();
    deletion.set_key(key);
    deletion.set_range_end(end);
    return write;
  }

  static v1::TenantWrite GrantOf(int64_t lease, int64_t ttl_seconds = 60) {
    v1::TenantWrite write;
    write.mutable_grant()->set_lease_id(lease);
    write.mutable_grant()->set_ttl_seconds(ttl_seconds);
    return write;
  }

  static v1::TenantWrite AuthOf(v1::TenantAuthChange::Kind kind, const std::string& user,
                                const std::string& role = "", const std::string& key = "key") {
    v1::TenantWrite write;
    v1::TenantAuthChange& change = *write.mutable_auth();
    change.set_kind(kind);
    change.set_user(user);
    change.set_role(role);
    change.mutable_password()->set_bcrypt("$2a$10$" + std::string(53, 'a'));
    change.mutable_permission()->set_key(key);
    change.mutable_permission()->set_reads(true);
    change.mutable_permission()->set_writes(true);
    return write;
  }

 private:
  int64_t last_batch_ = 0;
};

}  // namespace kvorum::controller
