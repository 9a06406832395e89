#include "client/cli/tenant/move_checks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>

#include "client/cli/tenant/calls.h"
#include "client/cli/tenant/tenant_freeze.h"
#include "client/cli/tenant/text.h"
#include "server/base/mutants.h"

namespace kvorum::client::cli {

bool MoveChecks::has_used_content() const {
  return tenant_.state() == v1::TENANT_STATE_SERVING && !tenant_.is_unused_import() &&
         tenant_.key_count() + tenant_.lease_count() + tenant_.history_bytes() > 0;
}

bool MoveChecks::LacksCertificate() const {
  using Problem = v1::DataPlaneStatus::TenantProblem;
  const auto quorum = context_.client->DescribeQuorumOfLeader();
  return quorum.ok() &&
         std::ranges::any_of(quorum->data_plane().tenant_problems(), [&](const Problem& problem) {
           return problem.name() == args_.name &&
                  problem.cause() == Problem::CAUSE_SERVER_CERTIFICATE && problem.seconds() == 0;
         });
}

ExitCode MoveChecks::CheckTenant() {
  const auto tenant = FindTenant(context_, args_.name);
  if (!tenant.ok()) {
    return context_.Fail(tenant.error());
  }
  tenant_ = *tenant;
  if (const auto trial = SetTenantFrozen(context_, args_.name, {.frozen = true, .is_trial = true});
      !trial.ok()) {
    return context_.Fail(trial.error());
  }
  if (tenant_.is_held()) {
    return context_.Refuse(Format("tenant {} could not serve yet, because the cluster was "
                                  "restored. See `kvorumctl status`",
                                  args_.name),
                           ExitCode::kConflict);
  }
  if (LacksCertificate()) {
    return context_.Refuse(Format("the server certificate of tenant {} is missing or has "
                                  "expired. See `kvorumctl status`",
                                  args_.name),
                           ExitCode::kConflict);
  }
  // Its wait for the holders of locks could still be running, and would extend the pause.
  if (tenant_.state() == v1::TENANT_STATE_CLEARING) {
    return context_.Refuse(
        Format("tenant {} is being emptied for an import. Wait until that has ended", args_.name),
        ExitCode::kConflict);
  }
  if (has_used_content() && !args_.replaces) {
    return context_.Refuse(
        Format("tenant {} is in use, with {} and {}. If an earlier move has finished, there is "
               "nothing to do. Otherwise add --replace to delete them and their history",
               args_.name, TenantCountText(tenant_.key_count(), "key"),
               TenantCountText(tenant_.lease_count(), "lease")),
        ExitCode::kConflict);
  }
  return ExitCode::kOk;
}

absl::Status MoveChecks::CheckSource() {
  if (absl::Status status = source_.Connect(); !status.ok()) {
    return status;
  }
  const absl::StatusOr<EtcdConnection::Fences> fences =
      source_.member().ListFences(context_.timeout);
  if (!fences.ok()) {
    return fences.status();
  }
  if (fences->has_other) {
    return absl::FailedPreconditionError(
        "etcd has raised the alarm CORRUPT itself, so its members can differ. Repair it first");
  }
  was_fenced_ = fences->has_ours;
  return absl::OkStatus();
}

ExitCode MoveChecks::CheckAccess() {
  const bool has_tls = !args_.source.ca_file.empty();
  if (!HasListenerWithTls(has_tls)) {
    return context_.Refuse(has_tls ? "etcd has TLS, but the controllers' etcd listener has none, "
                                     "so no client could connect"
                                   : "etcd has no TLS, but the controllers' etcd listener needs "
                                     "it, so no client could connect",
                           ExitCode::kConflict);
  }
  is_source_open_ = source_.IsOpenToStrangers();
  KVORUM_MUTANT(MoveTrustsFileAccess, is_source_open_ = true);
  const v1::TenantPort& port = tenant_.port();
  if (!is_source_open_ && !args_.allows_anonymous &&
      (!port.requires_certificate() || port.client_ca().empty()) && source_.RequiresCertificate()) {
    return context_.Refuse(Format("etcd requires client certificates. Protect the tenant in the "
                                  "same way, with `kvorumctl tenant alter {} --client-ca FILE "
                                  "--require-certificate`, or add --allow-anonymous",
                                  args_.name),
                           ExitCode::kFailed);
  }
  return ExitCode::kOk;
}

bool MoveChecks::HasListenerWithTls(bool has_tls) const {
  v1::AlterTenantRequest request = WithTenantOptions(context_, v1::AlterTenantRequest());
  request.set_name(args_.name);
  request.mutable_options()->set_validate_only(true);
  if (has_tls) {
    request.mutable_port()->set_server_certificate("move-in");
  } else {
    request.mutable_port()->set_advertised_urls("http://move-in:1");
  }
  const auto answer = context_.client->AlterTenant(request);
  return answer.ok() ||
         !answer.error().message.contains(has_tls ? "has no TLS" : "serves no plaintext");
}

void MoveChecks::PrintNotes(const etcd_snapshot::Snapshot& snapshot) const {
  const auto note_if = [this](bool is_due, const std::string& text) {
    context_.err << (is_due ? Format("note: {}\n", text) : "");
  };
  const v1::TenantPort& port = tenant_.port();
  note_if(!source_.unreachable().empty(),
          fmt::format("etcd does not answer at {}. Your command must stop those members too",
                      fmt::join(source_.unreachable(), ", ")));
  note_if(is_source_open_ && tenant_.stranger_access() != v1::TENANT_STRANGER_ACCESS_WRITE,
          "etcd serves clients without a password or a certificate, but the tenant will refuse "
          "their writes");
  note_if(!is_source_open_ && !snapshot.is_authentication_on &&
              !std::ranges::contains(tenant_.bindings(), "User:ANONYMOUS",
                                     &v1::TenantInfo::Binding::principal),
          "etcd serves every certificate of its CA, but the tenant will serve only its bound "
          "principals");
  note_if(snapshot.is_authentication_on && !port.client_ca().empty(),
          "a certificate of the tenant's client CA logs in as its common name without a "
          "password, as with etcd's --client-cert-auth");
  note_if(was_fenced_, "etcd is still fenced by an earlier run");
  note_if(!args_.source.ca_file.empty() && port.server_certificate().empty(),
          "the tenant has no --server-certificate, so etcd's clients must trust the controllers' "
          "certificates under etcd's names");
  note_if(!args_.source.certificate_file.empty() && port.client_ca().empty(),
          "the tenant has no --client-ca, so it refuses client certificates of etcd's CA");
  note_if(port.advertised_urls().empty(),
          "the tenant has no --advertise, so clients that read the member list will use the "
          "controllers' addresses");
}

}  // namespace kvorum::client::cli
