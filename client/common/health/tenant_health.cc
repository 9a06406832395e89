#include "client/common/health/tenant_health.h"

#include <fmt/format.h>

#include <string>

#include "client/common/health/findings.h"

namespace kvorum::health {
namespace {

using TenantProblem = v1::DataPlaneStatus::TenantProblem;

std::string TenantLimitFix(const std::string& name) {
  return fmt::format(
      "Find keys to delete with `kvorumctl tenant usage {0}`, or run `kvorumctl tenant alter {0} "
      "--max-bytes SIZE`.",
      name);
}

void AddShortHistory(const std::string& name, v1::HealthReport& report) {
  AddProblem(Kind::kTenantHistoryShort, Severity::kWarning,
             fmt::format("Tenant {} writes so much that its history holds less than five minutes. "
                         "Paged lists and slow watches can fail as compacted.",
                         name),
             fmt::format("Run `kvorumctl tenant alter {} --max-history-bytes SIZE`.", name),
             report);
}

void AddOpenTenant(const std::string& name, v1::HealthReport& report) {
  AddProblem(Kind::kTenantOpen, Severity::kWarning,
             fmt::format("Tenant {} has a password or a client CA, but clients without either can "
                         "read and write all its keys.",
                         name),
             fmt::format("Give every client its credential, and run `kvorumctl tenant unbind {0} "
                         "--principal User:ANONYMOUS` or, if the etcd listener has TLS, `kvorumctl "
                         "tenant alter {0} --require-certificate`. If that access is intended, run "
                         "`kvorumctl tenant alter {0} --allow-anonymous` at metadata level 13.",
                         name),
             report);
}

void AddLockWait(const TenantProblem& problem, v1::HealthReport& report) {
  AddProblem(Kind::kLocksWaiting, Severity::kWarning,
             fmt::format("Tenant {} does not serve for another {} s, because a client may still "
                         "hold a lock from before the restore, the recovery or the import.",
                         problem.name(), problem.seconds()),
             "Wait, or stop all such holders. Then repeat the import with --lock-holders-stopped "
             "if there is one, or else run `kvorumctl cluster resume --lock-holders-stopped`.",
             report);
}

void AddExpiringCa(const TenantProblem& problem, v1::HealthReport& report) {
  AddProblem(Kind::kTenantCaExpiring, Severity::kWarning,
             problem.seconds() > 0
                 ? fmt::format("A client CA of tenant {} expires in {} h. Its certificates are "
                               "refused from then on.",
                               problem.name(), (problem.seconds() + 3'599) / 3'600)
                 : fmt::format("A client CA of tenant {} has expired, so its certificates are "
                               "refused.",
                               problem.name()),
             fmt::format("Run `kvorumctl tenant alter {} --client-ca FILE` with the old and the "
                         "new CA, renew the clients' certificates, and then remove the old CA.",
                         problem.name()),
             report);
}

void AddFrozenTenant(const std::string& name, v1::HealthReport& report) {
  AddProblem(
      Kind::kTenantFrozen, Severity::kWarning,
      fmt::format("Tenant {} is frozen. Its clients get \"no leader\".", name),
      fmt::format(
          "If its clients have moved to another store, run `kvorumctl tenant delete {0}`. "
          "If a move in was interrupted, repeat it. Otherwise run `kvorumctl tenant thaw {0}`.",
          name),
      report);
}

void AddPortCertificate(const TenantProblem& problem, v1::HealthReport& report) {
  const bool is_valid = problem.seconds() > 0;
  AddProblem(
      Kind::kTenantCertificate, is_valid ? Severity::kWarning : Severity::kCritical,
      is_valid
          ? fmt::format("The server certificate of tenant {} expires in {} h.", problem.name(),
                        (problem.seconds() + 3'599) / 3'600)
          : fmt::format(
                "The server certificate of tenant {} has expired, or the leader cannot load it.",
                problem.name()),
      "Put a valid tls.crt and tls.key into its subdirectory of etcd-certificates-directory on "
      "every controller.",
      report);
}

void AddImportingTenant(const std::string& name, v1::HealthReport& report) {
  AddProblem(Kind::kTenantImporting, Severity::kCritical,
             fmt::format("Tenant {} does not serve, because an import is running or was "
                         "interrupted. Its clients get \"no leader\".",
                         name),
             fmt::format("Wait for the import, or repeat `kvorumctl tenant import {} FILE`.", name),
             report);
}

void AddTenantProblem(const TenantProblem& problem, v1::HealthReport& report) {
  const std::string& name = problem.name();
  switch (problem.cause()) {
    case TenantProblem::CAUSE_IMPORT:
      AddImportingTenant(name, report);
      break;
    case TenantProblem::CAUSE_FULL:
      AddProblem(Kind::kTenantFull, Severity::kCritical,
                 fmt::format("Tenant {} has used {}% of its limit, so writes that add data can "
                             "fail with \"database space exceeded\".",
                             name, problem.percent()),
                 TenantLimitFix(name), report);
      break;
    case TenantProblem::CAUSE_KEYS:
      AddProblem(Kind::kTenantFilling, Severity::kWarning,
                 fmt::format("Tenant {} has used {}% of its limit. At the limit, writes that add "
                             "data fail.",
                             name, problem.percent()),
                 TenantLimitFix(name), report);
      break;
    case TenantProblem::CAUSE_LEASES:
      AddProblem(Kind::kTenantLeasesFilling,
                 problem.percent() < 100 ? Severity::kWarning : Severity::kCritical,
                 fmt::format("Tenant {} has used {}% of its leases. At the limit, grants fail.",
                             name, problem.percent()),
                 fmt::format("Revoke leases, or run `kvorumctl tenant alter {} --max-leases "
                             "COUNT`.",
                             name),
                 report);
      break;
    case TenantProblem::CAUSE_SHARED_PORT:
      AddProblem(Kind::kTenantSharesPort, Severity::kWarning,
                 fmt::format("The anonymous tenant {} shares its port, so a client whose login is "
                             "missing uses it.",
                             name),
                 fmt::format("Run `kvorumctl tenant alter {} --port NUMBER`.", name), report);
      break;
    case TenantProblem::CAUSE_HISTORY:
      AddShortHistory(name, report);
      break;
    case TenantProblem::CAUSE_OPEN:
      AddOpenTenant(name, report);
      break;
    case TenantProblem::CAUSE_LOCK_WAIT:
      AddLockWait(problem, report);
      break;
    case TenantProblem::CAUSE_CA_EXPIRY:
      AddExpiringCa(problem, report);
      break;
    case TenantProblem::CAUSE_FROZEN:
      AddFrozenTenant(name, report);
      break;
    case TenantProblem::CAUSE_SERVER_CERTIFICATE:
      AddPortCertificate(problem, report);
      break;
    default:  // from a newer release
      break;
  }
}

}  // namespace

void AddTenantProblems(const v1::DataPlaneStatus& status, v1::HealthReport& report) {
  for (const TenantProblem& problem : status.tenant_problems()) {
    AddTenantProblem(problem, report);
  }
}

}  // namespace kvorum::health
