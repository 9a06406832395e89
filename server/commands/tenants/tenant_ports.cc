#include "server/commands/tenants/tenant_ports.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/numbers.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/tenants/port_identity.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::tenants {
namespace {

absl::StatusOr<int32_t> ParseTenantPort(const CommandPolicy& policy, const std::string& text) {
  if (text == "main" || text == "shared") {
    return text == "main" ? kMainPort : kSharedPort;
  }
  int32_t port = 0;
  if (!absl::SimpleAtoi(text, &port) || port <= 0) {
    return InvalidRequest(
        fmt::format("the port {} is invalid; use a number, main or shared", ShownText(text)));
  }
  if (policy.first_tenant_port == 0) {
    return InvalidRequest(
        "the controllers have no ports for tenants; set etcd-tenant-ports on each of them");
  }
  if (port < policy.first_tenant_port || port > policy.last_tenant_port) {
    return InvalidRequest(fmt::format("the port {} is outside etcd-tenant-ports; use {} to {}",
                                      port, policy.first_tenant_port, policy.last_tenant_port));
  }
  return port;
}

absl::Status CheckClientCa(const std::string& pem) {
  constexpr size_t kMaxBytes = size_t{16} << 10;
  constexpr std::string_view kStart = "-----BEGIN CERTIFICATE-----";
  bool is_valid = pem.empty() || (pem.size() <= kMaxBytes && pem.starts_with(kStart));
  // The listener would ignore a block of another kind.
  for (size_t at = 0; is_valid && (at = pem.find("-----BEGIN", at + 1)) != std::string::npos;) {
    is_valid = pem.compare(at, kStart.size(), kStart) == 0;
  }
  return is_valid
             ? absl::OkStatus()
             : InvalidRequest("a client CA must have only certificates, in up to 16 KiB of PEM");
}

// Returns true if `record` has something that only a port of its own can serve.
bool NeedsOwnPort(const v1::TenantRecord& record) {
  return !record.client_ca().empty() || record.requires_certificate() || !record.roles().empty() ||
         !record.server_certificate().empty() || !record.advertised_urls().empty() ||
         std::ranges::any_of(record.bindings(), [](const v1::TenantBinding& binding) {
           return binding.is_local() || binding.only_roles() ||
                  !binding.password().bcrypt().empty();
         });
}

// Returns a tenant other than `id` on the main port, and prefers one that does not share it.
const Tenant* FindOtherOnMainPort(const TenantsImage& image, TenantId id) {
  for (const Tenant* owner : {image.FindByPort(kMainPort), image.FindByPrincipal(kAnonymous)}) {
    if (owner != nullptr && owner->id() != id) {
      return owner;
    }
  }
  for (const auto& [name, other] : image.by_name) {
    if (other != id && image.Find(other)->settings->port() == kSharedPort) {
      return image.Find(other);
    }
  }
  return nullptr;
}

absl::Status CheckMainPort(const MetadataImage& image, const v1::TenantRecord& record) {
  const Tenant* before = image.tenants().Find(TenantId(record.id()));
  const bool is_anonymous = FindBinding(record, kAnonymous) != nullptr;
  // A mixture from level 11 keeps serving, and can be changed as long as it does not grow.
  if (before != nullptr && before->settings->port() == record.port() &&
      (!is_anonymous || before->FindBinding(kAnonymous) != nullptr)) {
    return absl::OkStatus();
  }
  const Tenant* other = FindOtherOnMainPort(image.tenants(), TenantId(record.id()));
  if (other == nullptr) {
    return absl::OkStatus();
  }
  const std::string& name = other->settings->name();
  if (other->settings->port() == kMainPort || other->FindBinding(kAnonymous) != nullptr) {
    return InvalidRequest(fmt::format(
        "the main port belongs to the {}tenant {}; give one of the two tenants its own port with "
        "--port NUMBER",
        other->settings->port() == kMainPort ? "" : "anonymous ", name));
  }
  if (record.port() == kMainPort || is_anonymous) {
    return InvalidRequest(fmt::format(
        "{} needs the whole main port, but the tenant {} uses it too; give one of the two tenants "
        "its own port with --port NUMBER",
        is_anonymous ? "an anonymous tenant" : "this tenant", name));
  }
  return absl::OkStatus();
}

}  // namespace

std::string PortText(int32_t port) {
  return port == kSharedPort ? "shared" : port == kMainPort ? "main" : std::to_string(port);
}

absl::Status ChangePort(const CommandContext& context, const v1::TenantPort& request,
                        v1::TenantRecord& record, std::vector<std::string>& effects) {
  if (!request.port().empty() && request.port() != PortText(record.port())) {
    KVORUM_ASSIGN_OR_RETURN(const int32_t port, ParseTenantPort(context.policy, request.port()));
    record.set_port(port);
    effects.push_back("port " + PortText(port));
  }
  if (request.has_client_ca() && request.client_ca() != record.client_ca()) {
    KVORUM_RETURN_IF_ERROR(CheckClientCa(request.client_ca()));
    record.set_client_ca(request.client_ca());
    effects.emplace_back(request.client_ca().empty() ? "remove the client CA" : "set a client CA");
  }
  if (request.has_requires_certificate() &&
      request.requires_certificate() != record.requires_certificate()) {
    record.set_requires_certificate(request.requires_certificate());
    effects.emplace_back(record.requires_certificate() ? "require a certificate"
                                                       : "require no certificate");
  }
  return ChangePortIdentity(request, record, effects);
}

absl::Status SettlePort(const MetadataImage& image, const v1::TenantPort& request,
                        v1::TenantRecord& record) {
  if (record.port() > 0) {
    const Tenant* other = image.tenants().FindByPort(record.port());
    return other == nullptr || other->id() == TenantId(record.id())
               ? absl::OkStatus()
               : MakeError(ErrorReason::DUPLICATE_RESOURCE,
                           fmt::format("the port {} belongs to the tenant {}; choose another",
                                       record.port(), other->settings->name()));
  }
  if (record.port() == kSharedPort) {
    const bool is_anonymous = FindBinding(record, kAnonymous) != nullptr;
    if (is_anonymous && request.port() == "shared") {
      return InvalidRequest(
          "an anonymous tenant cannot share a port; unbind User:ANONYMOUS first, or use another "
          "--port");
    }
    if (NeedsOwnPort(record) && !is_anonymous) {
      return InvalidRequest(
          "a shared port cannot serve a client CA, required certificates, a server certificate, "
          "advertised URLs, roles or users with "
          "names of their own; remove those, or use --port with main or a number");
    }
    if (NeedsOwnPort(record)) {
      record.set_port(kMainPort);
    } else {
      record.clear_auth_changes();
    }
  }
  return CheckMainPort(image, record);
}

std::optional<v1::EtcdMemberRecord> FindMemberChange(const TenantsImage& image,
                                                     const v1::EtcdMemberRecord& member) {
  const EtcdMember* stored = image.members.Find(member.node_id());
  EtcdMember wanted{.url = member.url()};
  // With another offset, this member would give each tenant's clients to another tenant.
  if (stored != nullptr && stored->port_offset.has_value()) {
    wanted.port_offset = stored->port_offset;
  } else if (member.has_port_offset() && image.has_own_ports()) {
    wanted.port_offset = member.port_offset();
  }
  const bool is_same = stored == nullptr ? wanted.url.empty() : *stored == wanted;
  return image.by_id.empty() || is_same ? std::nullopt
                                        : std::optional(wanted.ToRecord(member.node_id()));
}

}  // namespace kvorum::tenants
