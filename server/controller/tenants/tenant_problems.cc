#include "server/controller/tenants/tenant_problems.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/metadata/tenants/strangers.h"
#include "server/metadata/tenants/tenant.h"
#include "server/metadata/tenants/tenant_url.h"

namespace kvorum::controller {
namespace {

using TenantProblem = v1::DataPlaneStatus::TenantProblem;

// The alerts use the same thresholds.
constexpr int64_t kFillingTenantPercent = 80;
constexpr int64_t kExpiringCaMs = int64_t{7} * 24 * 3'600'000;
constexpr size_t kMaxTenantsPerCause = 10;

int64_t PercentOfLimit(int64_t used, int64_t limit) {
  return 100 * used / std::max<int64_t>(limit, 1);
}

// Kubernetes needs five minutes. A small history is short only because a client has compacted it.
bool IsHistoryShort(const tenants::Tenant& tenant, int64_t wall_ms) {
  constexpr int64_t kNeededMs = 300'000;
  const int64_t trimmed_ms = tenant.keyspace.origins().trimmed_time_ms();
  return trimmed_ms != 0 && wall_ms - trimmed_ms < kNeededMs &&
         PercentOfLimit(tenant.keyspace.history_bytes(), tenant.settings->max_history_bytes()) >=
             kFillingTenantPercent;
}

// Returns the seconds that the port's own certificate has left if they are few, or 0 if it has
// expired or cannot be loaded. Returns nullopt if there is no problem.
std::optional<int64_t> FindCertificateProblem(const v1::TenantRecord& settings,
                                              const TenantTimes& times, int64_t wall_ms) {
  if (settings.server_certificate().empty() || times.certificate_expiry_ms == nullptr) {
    return std::nullopt;
  }
  const int64_t left_ms =
      times.certificate_expiry_ms(settings.server_certificate()).value_or(0) - wall_ms;
  return left_ms < kExpiringCaMs ? std::optional(std::max<int64_t>(left_ms, 0) / 1'000)
                                 : std::nullopt;
}

// No client can connect if the port needs a certificate and has no TLS.
bool CanServeClients(const TenantsImage& image, const tenants::Tenant& tenant,
                     uint64_t generation) {
  const std::string url = tenants::FirstUrlOfTenant(image, *tenant.settings);
  return tenant.Serves(generation) && !url.empty() &&
         (!tenant.settings->requires_certificate() || url.starts_with("https:"));
}

void AddWorstOfEachCause(std::map<TenantProblem::Cause, std::vector<TenantProblem>> by_cause,
                         v1::DataPlaneStatus& status) {
  for (auto& [cause, problems] : by_cause) {
    std::ranges::stable_sort(problems, std::greater(), &TenantProblem::percent);
    problems.resize(std::min(problems.size(), kMaxTenantsPerCause));
    for (TenantProblem& problem : problems) {
      *status.add_tenant_problems() = std::move(problem);
    }
  }
}

}  // namespace

void DescribeTenantProblems(const TenantsImage& image, uint64_t generation, Now now,
                            const TenantTimes& times, v1::DataPlaneStatus& status) {
  std::map<TenantProblem::Cause, std::vector<TenantProblem>> by_cause;
  status.set_tenant_count(static_cast<int32_t>(image.by_name.size()));
  for (const auto& entry : image.by_name) {
    const tenants::Tenant& tenant = *image.Find(entry.value);
    const v1::TenantRecord& settings = *tenant.settings;
    const auto add = [&](TenantProblem::Cause cause, int64_t percent, int64_t seconds = 0) {
      TenantProblem& problem = by_cause[cause].emplace_back();
      problem.set_name(settings.name());
      problem.set_cause(cause);
      problem.set_percent(percent);
      problem.set_seconds(seconds);
    };
    if (const auto wait = times.lock_waits.find(tenant.id());
        wait != times.lock_waits.end() && wait->second > now.now) {
      add(TenantProblem::CAUSE_LOCK_WAIT, 0,
          std::chrono::ceil<std::chrono::seconds>(wait->second - now.now).count());
    }
    if (const auto ca = times.ca_expiries_ms.find(settings.name());
        ca != times.ca_expiries_ms.end() && ca->second - now.wall_ms < kExpiringCaMs) {
      add(TenantProblem::CAUSE_CA_EXPIRY, 0, (ca->second - now.wall_ms) / 1'000);
    }
    if (const std::optional<int64_t> left = FindCertificateProblem(settings, times, now.wall_ms)) {
      add(TenantProblem::CAUSE_SERVER_CERTIFICATE, 0, *left);
    }
    if (settings.state() != v1::TENANT_STATE_SERVING) {
      add(TenantProblem::CAUSE_IMPORT, 0);
      continue;
    }
    if (settings.is_frozen()) {
      add(TenantProblem::CAUSE_FROZEN, 0);
    }
    if (CanServeClients(image, tenant, generation)) {
      status.set_serving_tenant_count(status.serving_tenant_count() + 1);
    }
    if (const int64_t keys = PercentOfLimit(tenant.keyspace.bytes(), settings.max_bytes());
        keys >= kFillingTenantPercent) {
      add(tenant.is_full() ? TenantProblem::CAUSE_FULL : TenantProblem::CAUSE_KEYS, keys);
    }
    const auto lease_count = static_cast<int64_t>(tenant.keyspace.leases().size());
    if (const int64_t leases = PercentOfLimit(lease_count, settings.max_leases());
        leases >= kFillingTenantPercent) {
      add(TenantProblem::CAUSE_LEASES, leases);
    }
    if (IsHistoryShort(tenant, now.wall_ms)) {
      add(TenantProblem::CAUSE_HISTORY,
          PercentOfLimit(tenant.keyspace.history_bytes(), settings.max_history_bytes()));
    }
    if (tenant.FindBinding(tenants::kAnonymous) != nullptr &&
        image.PortOf(settings) == tenants::kSharedPort) {
      add(TenantProblem::CAUSE_SHARED_PORT, 0);
    }
    if (tenants::IsOpenDespiteCredentials(settings) && !settings.is_open_confirmed()) {
      add(TenantProblem::CAUSE_OPEN, 0);
    }
  }
  AddWorstOfEachCause(std::move(by_cause), status);
}

}  // namespace kvorum::controller
