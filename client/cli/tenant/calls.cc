#include "client/cli/tenant/calls.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "client/cli/node_call.h"
#include "client/random_id.h"
#include "client/record_text.h"
#include "kvorum/v1/tenant.grpc.pb.h"

namespace kvorum::client::cli {
namespace {

using TenantStub = v1::TenantService::Stub;

template <typename Request, typename Response>
using TenantMethod = grpc::Status (TenantStub::*)(grpc::ClientContext*, const Request&, Response*);

template <typename Request, typename Response>
Result<Response> CallTenantService(const CommandContext& context,
                                   TenantMethod<Request, Response> method, const Request& request,
                                   CallPlan plan) {
  if (std::optional<CallError> fault = FindTextFault(request)) {
    return *std::move(fault);
  }
  plan.request_type = Request::descriptor();
  plan.deadline = std::chrono::steady_clock::now() + context.timeout;
  Response response;
  const Result<std::string> answered_by =
      RunCall(*context.endpoints, plan,
              [&](const std::shared_ptr<grpc::Channel>& channel, grpc::ClientContext& call) {
                TenantStub stub(channel);
                response.Clear();
                return (stub.*method)(&call, request, &response);
              });
  if (!answered_by.ok()) {
    return answered_by.error();
  }
  context.endpoints->OnAnswer(*answered_by, response.header().node_id());
  return response;
}

template <typename Request, typename Response>
Result<Response> WriteTenantOnce(const CommandContext& context,
                                 TenantMethod<Request, Response> method, Request& request) {
  v1::WriteOptions& options = *request.mutable_options();
  options = context.MakeWriteOptions();
  options.clear_wait();  // No broker sees a tenant.
  options.clear_wait_timeout();
  CallPlan plan;
  plan.kind = context.dry_run ? CallKind::kRead : CallKind::kOnce;
  if (!context.dry_run) {
    options.set_request_id(IdText(RandomUuidBytes()));
    plan.set_first_attempt_age = [&options](std::optional<std::chrono::milliseconds> age) {
      age ? options.set_first_attempt_age_ms(age->count()) : options.clear_first_attempt_age_ms();
    };
  }
  return CallTenantService(context, method, request, std::move(plan));
}

Result<v1::ListTenantsResponse> ReadTenants(const CommandContext& context,
                                            const std::string& name) {
  v1::ListTenantsRequest request;
  request.set_name(name);
  CallPlan plan;
  plan.kind = CallKind::kRead;
  return CallTenantService(context, &TenantStub::ListTenants, request, std::move(plan));
}

}  // namespace

Result<v1::CreateTenantResponse> SendTenantWrite(const CommandContext& context,
                                                 v1::CreateTenantRequest request) {
  return WriteTenantOnce(context, &TenantStub::CreateTenant, request);
}

Result<v1::AlterTenantResponse> SendTenantWrite(const CommandContext& context,
                                                v1::AlterTenantRequest request) {
  return WriteTenantOnce(context, &TenantStub::AlterTenant, request);
}

Result<v1::DeleteTenantResponse> SendTenantWrite(const CommandContext& context,
                                                 v1::DeleteTenantRequest request) {
  return WriteTenantOnce(context, &TenantStub::DeleteTenant, request);
}

Result<v1::ImportTenantResponse> SendTenantWrite(const CommandContext& context,
                                                 v1::ImportTenantRequest request) {
  return WriteTenantOnce(context, &TenantStub::ImportTenant, request);
}

Result<v1::ListTenantsResponse> ListTenants(const CommandContext& context) {
  return ReadTenants(context, "");
}

Result<v1::TenantInfo> FindTenant(const CommandContext& context, const std::string& name) {
  const Result<v1::ListTenantsResponse> answer = ReadTenants(context, name);
  if (!answer.ok()) {
    return answer.error();
  }
  for (const v1::TenantInfo& tenant : answer->tenants()) {
    if (tenant.name() == name) {
      return tenant;
    }
  }
  return LocalError(grpc::StatusCode::NOT_FOUND, Format("there is no tenant '{}'", name));
}

Result<v1::ListTenantsResponse> ListTenantsAt(const CommandContext& context,
                                              const std::string& endpoint) {
  v1::ListTenantsRequest request;
  request.mutable_options()->set_consistency(v1::CONSISTENCY_LOCAL);
  return AskNode(context, endpoint, &TenantStub::ListTenants, request, context.timeout);
}

}  // namespace kvorum::client::cli
