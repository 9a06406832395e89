#pragma once

#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// Returns `request` with the context's write options. It never waits for brokers, because they do
// not receive tenants.
template <typename Request>
Request WithTenantOptions(const CommandContext& context, Request request) {
  *request.mutable_options() = context.MakeWriteOptions();
  request.mutable_options()->clear_wait();
  request.mutable_options()->clear_wait_timeout();
  return request;
}

// For options that a leader of 0.7 ignores during a rolling upgrade.
inline constexpr char kOldControllersText[] =
    "the leader is too old for these options, and ignores them. Upgrade all controllers, and run "
    "the command again";

// Fails with NOT_FOUND if there is no such tenant.
inline Result<v1::TenantInfo> FindTenant(const CommandContext& context, const std::string& name,
                                         bool with_salts = false) {
  v1::ListTenantsRequest request;
  request.set_name(name);
  request.set_with_salts(with_salts);
  const Result<v1::ListTenantsResponse> answer = context.client->ListTenants(request);
  if (!answer.ok()) {
    return answer.error();
  }
  // An empty name lists all tenants.
  if (answer->tenants().empty() || answer->tenants(0).name() != name) {
    return LocalError(grpc::StatusCode::NOT_FOUND, Format("there is no tenant '{}'", name));
  }
  return answer->tenants(0);
}

}  // namespace kvorum::client::cli
