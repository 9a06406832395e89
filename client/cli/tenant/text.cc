#include "client/cli/tenant/text.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <vector>

#include "absl/strings/ascii.h"
#include "client/cli/output.h"
#include "client/common/tls/certificate.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

int64_t TenantUsePercent(const v1::TenantInfo& tenant) {
  return 100 * tenant.bytes() / std::max<int64_t>(tenant.limits().max_bytes(), 1);
}

std::string TenantStateText(const v1::TenantInfo& tenant) {
  const std::string name = v1::TenantState_Name(tenant.state());
  if (tenant.state() == v1::TENANT_STATE_SERVING && (tenant.is_frozen() || tenant.is_held())) {
    return tenant.is_frozen() ? "frozen" : "held";
  }
  return (name.empty() ? "unknown" : absl::AsciiStrToLower(name.substr(name.rfind('_') + 1))) +
         (tenant.is_frozen() ? ",frozen" : "");
}

// Names the first principal, because a tenant can have a hundred.
std::string TenantPrincipalsText(const v1::TenantInfo& tenant) {
  const int count = tenant.bindings_size();
  if (count == 0) {
    return "-";
  }
  return tenant.bindings(0).principal() +
         (count == 1 ? "" : fmt::format(" and {} more", count - 1));
}

std::string StrangerAccessText(const v1::TenantInfo& tenant) {
  switch (tenant.stranger_access()) {
    case v1::TENANT_STRANGER_ACCESS_NONE:
      return "none";
    case v1::TENANT_STRANGER_ACCESS_READ:
      return "read";
    case v1::TENANT_STRANGER_ACCESS_WRITE:
      return "write";
    default:
      return "unknown";
  }
}

}  // namespace

std::string TenantSizeText(int64_t bytes) {
  constexpr std::array kUnits = {"B", "KiB", "MiB", "GiB", "TiB"};
  auto amount = static_cast<double>(bytes);
  size_t unit = 0;
  for (; amount >= 1024 && unit + 1 < kUnits.size(); ++unit) {
    amount /= 1024;
  }
  return fmt::format("{:.{}f} {}", amount, unit == 0 ? 0 : 1, kUnits[unit]);
}

std::string TenantCountText(int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string TenantCostText(const v1::TenantInfo& tenant) {
  const v1::TenantLimits& limits = tenant.limits();
  std::string text = fmt::format(
      "The limits are {} of keys, {} of history and {}.", TenantSizeText(limits.max_bytes()),
      TenantSizeText(limits.max_history_bytes()), TenantCountText(limits.max_leases(), "lease"));
  if (tenant.memory_at_limits() > 0) {
    text += fmt::format(
        "\nAt these limits, each controller needs about {} of memory and {} of disk for the "
        "tenant.",
        TenantSizeText(tenant.memory_at_limits()), TenantSizeText(tenant.disk_at_limits()));
  }
  return text;
}

std::string OvercommitText(const v1::DataPlaneStatus::Room& room) {
  std::string text;
  const auto compare = [&text](std::string_view resource, int64_t needed, int64_t present) {
    if (present > 0 && needed > present) {
      text += fmt::format(
          "Warning: at their limits, all tenants need {} of {}, but only {} is there for data.\n",
          TenantSizeText(needed), resource, TenantSizeText(present));
    }
  };
  compare("memory", room.memory_at_limits(), room.memory_capacity());
  compare("disk", room.disk_at_limits(), room.disk_size());
  return text.empty() ? text
                      : text +
                            "If they grow that far, histories are cut, and then new keys are "
                            "refused. `kvorumctl status` warns before that.\n";
}

std::string TenantAccessText(const v1::TenantInfo::Binding& binding) {
  std::vector<std::string> parts;
  if (!binding.only_roles()) {
    parts.emplace_back(binding.read_only() ? "read" : "read, write");
  }
  for (const std::string& role : binding.roles()) {
    parts.push_back("role " + role);
  }
  return parts.empty() ? "no role" : fmt::format("{}", fmt::join(parts, ", "));
}

void PrintTenantTable(std::ostream& out, const v1::ListTenantsResponse& list) {
  Table table({"TENANT", "STATE", ">REVISION", ">KEYS", ">SIZE", ">LIMIT", ">USED", ">HISTORY",
               ">LEASES", "PORT", "STRANGERS", "PRINCIPALS"});
  for (const v1::TenantInfo& tenant : list.tenants()) {
    table.Add({tenant.name(), TenantStateText(tenant), CountText(tenant.revision()),
               CountText(tenant.key_count()), TenantSizeText(tenant.bytes()),
               TenantSizeText(tenant.limits().max_bytes()),
               fmt::format("{}%", TenantUsePercent(tenant)), TenantSizeText(tenant.history_bytes()),
               CountText(tenant.lease_count()), tenant.port().port(), StrangerAccessText(tenant),
               TenantPrincipalsText(tenant)});
  }
  table.Print(out);
}

void PrintTenantDetails(std::ostream& out, const v1::TenantInfo& tenant) {
  const v1::TenantLimits& limits = tenant.limits();
  const auto line = [&out](std::string_view label, const std::string& value) {
    out << fmt::format("{:<11}{}\n", label, PlainText(value));
  };
  const auto use = [](int64_t bytes, int64_t limit) {
    return TenantSizeText(bytes) + " of " + TenantSizeText(limit);
  };
  line("name:", tenant.name());
  line("id:", tenant.id());
  line("state:", TenantStateText(tenant));
  line("port:", tenant.port().port() +
                    (tenant.port().client_ca().empty() ? "" : ", with its own client CA") +
                    (tenant.port().requires_certificate() ? ", requires a certificate" : ""));
  if (!tenant.port().server_certificate().empty()) {
    line("presents:", "the server certificate " + tenant.port().server_certificate());
  }
  if (!tenant.port().advertised_urls().empty()) {
    line("URLs:", tenant.port().advertised_urls());
  }
  const auto authorities = tls::ParseCertificates(tenant.port().client_ca());
  for (const tls::Certificate& ca : authorities.value.value_or(std::vector<tls::Certificate>())) {
    line("client CA:",
         fmt::format("{}, valid until {:%FT%TZ}", ca.subject,
                     fmt::gmtime(std::chrono::system_clock::to_time_t(ca.not_after))));
  }
  line("strangers:",
       StrangerAccessText(tenant) + (tenant.is_open_confirmed() ? ", confirmed" : ""));
  line("revision:", CountText(tenant.revision()));
  line("compacted:", CountText(tenant.compacted_revision()));
  line("keys:", CountText(tenant.key_count()));
  line("size:", use(tenant.bytes(), limits.max_bytes()));
  line(
      "history:",
      use(tenant.history_bytes(), limits.max_history_bytes()) +
          (limits.keep_history_ms() == 0 ? "" : ", kept for " + AgeText(limits.keep_history_ms())));
  line("leases:", fmt::format("{} of {}", tenant.lease_count(), limits.max_leases()));
  Table table({"PRINCIPAL", "ACCESS", "PASSWORD"});
  for (const v1::TenantInfo::Binding& binding : tenant.bindings()) {
    table.Add(
        {binding.principal(), TenantAccessText(binding), binding.has_password() ? "yes" : "no"});
  }
  out << "\n";
  table.Print(out);
  std::vector<std::string> unhashed;
  for (const v1::TenantInfo::Binding& binding : tenant.bindings()) {
    if (binding.lacks_etcd_hash()) {
      unhashed.push_back(PlainText(binding.principal()));
    }
  }
  if (!unhashed.empty()) {
    out << fmt::format(
        "\nAn export lacks the passwords of {}. Set the same ones again at metadata level 13, if "
        "they have at most 72 bytes.\n",
        fmt::join(unhashed, ", "));
  }
}

void PrintTenantStatus(std::ostream& out, const v1::ListTenantsResponse& list) {
  if (list.tenants().empty()) {
    return;
  }
  out << "\n";
  PrintTenantTable(out, list);
}

}  // namespace kvorum::client::cli
