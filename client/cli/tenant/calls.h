#pragma once

#include <chrono>
#include <string>

#include "client/cli/cli.h"
#include "kvorum/v1/tenant.pb.h"

// The calls of TenantService. They are not in ControllerClient, because only operators need them.
namespace kvorum::client::cli {

// Each of these sends the context's write options and a request id, and retries until --timeout.
Result<v1::CreateTenantResponse> SendTenantWrite(const CommandContext& context,
                                                 v1::CreateTenantRequest request);
Result<v1::AlterTenantResponse> SendTenantWrite(const CommandContext& context,
                                                v1::AlterTenantRequest request);
Result<v1::DeleteTenantResponse> SendTenantWrite(const CommandContext& context,
                                                 v1::DeleteTenantRequest request);
Result<v1::ImportTenantResponse> SendTenantWrite(const CommandContext& context,
                                                 v1::ImportTenantRequest request);

Result<v1::ListTenantsResponse> ListTenants(const CommandContext& context);
// Fails with NOT_FOUND if there is no such tenant.
Result<v1::TenantInfo> FindTenant(const CommandContext& context, const std::string& name);
// Reads the state of the controller at `endpoint` in one attempt, without a read barrier.
Result<v1::ListTenantsResponse> ListTenantsAt(const CommandContext& context,
                                              const std::string& endpoint);

}  // namespace kvorum::client::cli
