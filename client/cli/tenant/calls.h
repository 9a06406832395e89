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

// Fails with NOT_FOUND if there is no such tenant.
inline Result<v1::TenantInfo> FindTenant(const CommandContext& context, const std::string& name) {
  v1::ListTenantsRequest request;
  request.set_name(name);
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
