#pragma once

#include "absl/status/status.h"
#include "client/cli/cli.h"
#include "client/cli/tenant/etcd_source.h"
#include "client/cli/tenant/tenant_move.h"
#include "client/common/etcd_snapshot/reader.h"
#include "kvorum/v1/tenant.pb.h"

namespace kvorum::client::cli {

// Checks whether an etcd can move into a tenant, and keeps what it has found. It changes neither.
// A function that returns an exit code has printed its error.
class MoveChecks {
 public:
  MoveChecks(const CommandContext& context, const TenantMoveArgs& args, EtcdSource& source)
      : context_(context), args_(args), source_(source) {}

  ExitCode CheckTenant();
  absl::Status CheckSource();
  // Compares the clients that etcd admits with those that the tenant's port admits.
  ExitCode CheckAccess();
  // Prints the differences that the clients will notice.
  void PrintNotes(const etcd_snapshot::Snapshot& snapshot) const;

  // These describe the latest checks.
  const v1::TenantInfo& tenant() const { return tenant_; }
  bool has_used_content() const;
  bool is_source_open() const { return is_source_open_; }
  bool was_fenced() const { return was_fenced_; }

 private:
  bool LacksCertificate() const;
  // Returns false if the leader refuses a setting that only such a listener can serve.
  bool HasListenerWithTls(bool has_tls) const;

  const CommandContext& context_;
  const TenantMoveArgs& args_;
  EtcdSource& source_;
  v1::TenantInfo tenant_;
  bool is_source_open_ = false;  // to strangers
  bool was_fenced_ = false;      // before this run
};

}  // namespace kvorum::client::cli
