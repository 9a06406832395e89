#include "server/etcd/listener/port_opener.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/common/tls/certificate.h"
#include "server/base/log.h"
#include "server/metadata/tenants/tenant.h"
#include "server/security/port_certificates.h"

namespace kvorum::etcd {
namespace {

// Returns why this member must not open the tenant's port, or an empty string.
std::string FindPortProblem(const FrontConfig& config, std::optional<int32_t> registered_offset,
                            const v1::TenantRecord& tenant) {
  if (tenant.port() < config.first_tenant_port || tenant.port() > config.last_tenant_port) {
    return fmt::format("the port {} of tenant {} stays closed; add it to etcd-tenant-ports",
                       tenant.port(), tenant.name());
  }
  if (registered_offset.value_or(config.port_offset) != config.port_offset) {
    return fmt::format(
        "the tenants' ports stay closed, because their clients would reach other tenants; set "
        "etcd-port-offset to {} again",
        *registered_offset);
  }
  return "";
}

}  // namespace

void PortOpener::UpdateAuthorities(const TenantsImage& image) {
  std::map<std::string, Authorities> before = std::exchange(authorities_, {});
  for (const auto& [number, id] : image.by_port) {
    const v1::TenantRecord& tenant = *image.Find(id)->settings;
    if (tenant.client_ca().empty()) {
      continue;
    }
    if (auto known = before.extract(tenant.name());
        !known.empty() && known.mapped().pem == tenant.client_ca()) {
      authorities_.insert(std::move(known));
    } else if (const auto parsed = tls::ParseCertificates(tenant.client_ca()); parsed.value) {
      const auto first = std::ranges::min_element(*parsed.value, {}, &tls::Certificate::not_after);
      authorities_[tenant.name()] = {tenant.client_ca(), first->not_after};
    }
  }
}

std::map<std::string, std::chrono::system_clock::time_point> PortOpener::DescribeCaExpiries()
    const {
  std::map<std::string, std::chrono::system_clock::time_point> expiries;
  for (const auto& [name, authorities] : authorities_) {
    expiries.emplace(name, authorities.first_expiry);
  }
  return expiries;
}

std::string PortOpener::AddCertificate(const FrontConfig& config, const v1::TenantRecord& tenant,
                                       Server::Port& port) {
  if (tenant.server_certificate().empty()) {
    return "";
  }
  if (config.port_certificates != nullptr) {
    port.certificate =
        certificates_.emplace_back(config.port_certificates->Use(tenant.server_certificate()));
  }
  if (port.certificate != nullptr && port.certificate->identity() != nullptr) {
    return "";
  }
  return fmt::format(
      "the port of tenant {0} stays closed until etcd-certificates-directory has valid files "
      "{1}/tls.crt and {1}/tls.key",
      tenant.name(), tenant.server_certificate());
}

void PortOpener::Update(const Member& member) {
  const TenantsImage& image = *member.view.tenants;
  const FrontConfig& config = member.config;
  const EtcdMember* self = image.members.Find(config.node_id.value());
  const std::optional<int32_t> offset = self == nullptr ? std::nullopt : self->port_offset;
  if (!member.has_caught_up ||
      (is_done_ && settings_hash_ == image.settings_hash && registered_offset_ == offset)) {
    return;
  }
  is_done_ = true;
  settings_hash_ = image.settings_hash;
  registered_offset_ = offset;
  UpdateAuthorities(image);
  std::vector<Server::Port> ports(1);
  std::set<std::string> problems;
  const auto still_in_use = std::exchange(certificates_, {});
  bool serves_main_port = true;
  for (const auto& [number, id] : image.by_port) {
    const v1::TenantRecord& tenant = *image.Find(id)->settings;
    Server::Port port{.client_ca = tenant.client_ca(),
                      .requires_certificate = tenant.requires_certificate()};
    if (std::string missing = AddCertificate(config, tenant, port); !missing.empty()) {
      problems.insert(std::move(missing));
      serves_main_port = serves_main_port && number != tenants::kMainPort;
    } else if (number == tenants::kMainPort) {
      ports.front() = std::move(port);
    } else if (std::string problem = FindPortProblem(config, offset, tenant); !problem.empty()) {
      problems.insert(std::move(problem));
    } else if (offset.has_value()) {
      port.label = number;
      port.number = static_cast<uint16_t>(number + *offset);
      ports.push_back(std::move(port));
    }
  }
  if (!serves_main_port) {
    ports.erase(ports.begin());
  }
  for (std::string& problem : server_.Serve(ports, loop_)) {
    problems.insert(std::move(problem));
  }
  for (const std::string& problem : problems) {
    if (loop_ == 0 && !problems_.contains(problem)) {
      LogLine(LogLevel::kError, "etcd", problem);
    }
  }
  problems_ = std::move(problems);
}

}  // namespace kvorum::etcd
