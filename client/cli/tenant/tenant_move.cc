// Replaces a running etcd with a tenant. The two never take writes at the same time, because the
// tenant is frozen until the etcd is fenced, copied and stopped.

#include "client/cli/tenant/tenant_move.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/json.h"
#include "client/cli/stop_signals.h"
#include "client/cli/tenant/calls.h"
#include "client/cli/tenant/etcd_source.h"
#include "client/cli/tenant/move_checks.h"
#include "client/cli/tenant/move_pause.h"
#include "client/cli/tenant/stop_command.h"
#include "client/cli/tenant/tenant_freeze.h"
#include "client/cli/tenant/tenant_import.h"
#include "client/cli/tenant/text.h"
#include "server/base/mutants.h"

namespace kvorum::client::cli {
namespace {

using MoveClock = std::chrono::steady_clock;

absl::Status MoveInterrupted() { return absl::CancelledError("the move was interrupted"); }

// Each step prints its own error, and returns the exit code.
class TenantMover {
 public:
  TenantMover(const CommandContext& context, const TenantMoveArgs& args, EtcdSource& source)
      : context_(context), args_(args), source_(source) {}

  ExitCode Run() {
    if (const ExitCode code = Check(); code != ExitCode::kOk) {
      return code;
    }
    if (context_.dry_run) {
      PrintResult();
      return ExitCode::kOk;
    }
    if (!context_.Confirm(DescribeMove(), args_.is_sure, /*script_needs_yes=*/true)) {
      return ExitCode::kFailed;
    }
    if (const ExitCode code = CheckAgain(); code != ExitCode::kOk) {
      return code;
    }
    if (const ExitCode code = PrepareTenant(); code != ExitCode::kOk) {
      PrintEtcdUnchanged();
      return code;
    }
    const StopSignals stop;
    if (const ExitCode code = FenceAndCopy(stop); code != ExitCode::kOk) {
      GoBack();
      return code;
    }
    return StopAndThaw();
  }

 private:
  ExitCode Fail(const absl::Status& status) const {
    const bool is_unreachable = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
    return context_.Refuse(std::string(status.message()),
                           is_unreachable ? ExitCode::kUnavailable : ExitCode::kFailed);
  }

  void Announce(int step, const std::string& text) const {
    context_.err << Format("Step {} of 5: {}\n", step, text) << std::flush;
  }

  TenantImportArgs ImportArgs(TenantImportArgs::Use use, TenantSource& content) const {
    return {.name = args_.name,
            .use = use,
            .with_users = content.snapshot().is_authentication_on,
            .allows_anonymous = args_.allows_anonymous,
            .lock_holders_stopped = args_.lock_holders_stopped};
  }

  absl::Status Download(std::chrono::milliseconds timeout, const StopSignals* stop,
                        TenantSource& content) {
    absl::StatusOr<std::string> file =
        source_.member().Download(timeout, [stop] { return stop != nullptr && stop->raised(); });
    if (!file.ok()) {
      return stop != nullptr && stop->raised() ? MoveInterrupted() : file.status();
    }
    file_bytes_ = std::ssize(*file);
    const std::string problem =
        content.TakeSnapshot("the snapshot of " + source_.member().address(), *std::move(file));
    if (!problem.empty() || !content.snapshot().has_hash) {
      return absl::DataLossError(problem.empty() ? "etcd's snapshot lacks its checksum" : problem);
    }
    // A file does not show that certificates protect its etcd.
    if (!checks_.is_source_open()) {
      content.MarkProtected();
    }
    return absl::OkStatus();
  }

  // Step 1 changes nothing.
  ExitCode Check() {
    Announce(1, "checking etcd and the tenant");
    if (const ExitCode code = checks_.CheckTenant(); code != ExitCode::kOk) {
      return code;
    }
    if (const absl::Status status = checks_.CheckSource(); !status.ok()) {
      const ExitCode code = Fail(status);
      if (checks_.tenant().is_unused_import()) {
        context_.err << Format(
            "Tenant {} holds the import of an earlier run. If that run has reached step 4:\n",
            args_.name);
        PrintBothWays();
      }
      return code;
    }
    if (const ExitCode code = checks_.CheckAccess(); code != ExitCode::kOk) {
      return code;
    }
    TenantSource content;
    const MoveClock::time_point start = MoveClock::now();
    if (const absl::Status status = Download(std::chrono::hours(1), nullptr, content);
        !status.ok()) {
      return Fail(status);
    }
    download_time_ = MoveClock::now() - start;
    TenantImportArgs trial = ImportArgs(TenantImportArgs::Use::kTrial, content);
    trial.replaces = true;
    const TenantImportResult result = ImportTenantSource(context_, trial, content);
    if (result.code == ExitCode::kOk) {
      Count(content.snapshot(), result);
      pause_ = EstimateMovePause(download_time_, file_bytes_, bytes_ + checks_.tenant().bytes(),
                                 key_count_ + lease_count_);
      checks_.PrintNotes(content.snapshot());
      PrintMovePause(context_.err, content.snapshot(), bytes_, pause_);
    }
    return result.code;
  }

  // Another run can have moved etcd while the operator was asked.
  ExitCode CheckAgain() {
    const bool was_used = checks_.has_used_content();
    if (const ExitCode code = checks_.CheckTenant(); code != ExitCode::kOk) {
      return code;
    }
    if (checks_.has_used_content() && !was_used) {
      return context_.Refuse(
          Format("clients have begun to use tenant {}, so nothing was changed", args_.name),
          ExitCode::kConflict);
    }
    const absl::Status status = checks_.CheckSource();
    return status.ok() ? ExitCode::kOk : Fail(status);
  }

  void PrintEtcdUnchanged() const {
    context_.err << Format(
        "The move has not changed etcd, but tenant {} can be frozen, and empty after --replace. "
        "Run the command again.\n",
        args_.name);
  }

  void Count(const etcd_snapshot::Snapshot& snapshot, const TenantImportResult& result) {
    key_count_ = std::ssize(snapshot.keys);
    lease_count_ = std::ssize(snapshot.leases);
    user_count_ = snapshot.is_authentication_on ? std::ssize(snapshot.users) : 0;
    source_revision_ = snapshot.revision;
    bytes_ = result.bytes;
    revision_ = result.revision;
  }

  std::string DescribeMove() const {
    std::string text = "this stops etcd permanently";
    if (checks_.has_used_content()) {
      text += fmt::format(
          ", and permanently deletes {} and the history of tenant {}, before it fences etcd",
          TenantCountText(checks_.tenant().key_count(), "key"), args_.name);
    } else if (checks_.tenant().key_count() > 0 && !checks_.was_fenced()) {
      text += fmt::format(", and permanently deletes {} of an unused import",
                          TenantCountText(checks_.tenant().key_count(), "key"));
    }
    if (user_count_ > 0) {
      text += fmt::format(". etcd's {} and its roles replace those of the tenant",
                          TenantCountText(user_count_, "user"));
    }
    return text;
  }

  // Old content is deleted before the fence, because that waits for the holders of its locks.
  ExitCode PrepareTenant() {
    Announce(2, "freezing the tenant, and fencing etcd. If this command is killed, run it again");
    const auto frozen = SetTenantFrozen(context_, args_.name, {.frozen = true});
    if (!frozen.ok()) {
      return context_.Fail(frozen.error());
    }
    if (!args_.replaces || !checks_.has_used_content()) {
      return ExitCode::kOk;
    }
    TenantSource nothing;
    TenantImportArgs emptying = ImportArgs(TenantImportArgs::Use::kMove, nothing);
    emptying.replaces = true;
    return ImportTenantSource(context_, emptying, nothing).code;
  }

  ExitCode FenceAndCopy(const StopSignals& stop) {
    // The leader, the token and the alarm can have changed while the tenant was emptied.
    if (const absl::Status status = checks_.CheckSource(); !status.ok()) {
      return Fail(status);
    }
    context_.err << "Before step 4, `etcdctl alarm disarm` lets etcd continue instead.\n"
                 << std::flush;
    fenced_at_ = MoveClock::now();
    may_be_fenced_ = true;
    bool fences = true;
    KVORUM_MUTANT(MoveTrustsEarlierFence, fences = !checks_.tenant().is_unused_import());
    if (const absl::Status status =
            fences ? source_.member().SetFence(true, context_.timeout) : absl::OkStatus();
        !status.ok()) {
      return Fail(status);
    }
    Announce(3, "copying the keys, leases and users");
    const absl::StatusOr<int64_t> last = source_.member().ReadRevision(context_.timeout);
    TenantSource content;
    const auto limit =
        context_.timeout + std::chrono::ceil<std::chrono::milliseconds>(4 * download_time_);
    if (const absl::Status status = last.ok() ? Download(limit, &stop, content) : last.status();
        !status.ok()) {
      return Fail(status);
    }
    if (content.snapshot().revision != *last) {
      return context_.Refuse(
          Format("etcd's snapshot has revision {} instead of {}. Its alarm may have been lifted",
                 content.snapshot().revision, *last),
          ExitCode::kConflict);
    }
    const TenantImportResult result =
        ImportTenantSource(context_, ImportArgs(TenantImportArgs::Use::kMove, content), content);
    if (result.code != ExitCode::kOk) {
      return result.code;
    }
    Count(content.snapshot(), result);
    source_.StartWatching(source_revision_);
    if (const absl::Status status = CheckFence(); !status.ok()) {
      return Fail(status);
    }
    return stop.raised() ? Fail(MoveInterrupted()) : ExitCode::kOk;
  }

  absl::Status CheckFence() const {
    const auto fences = source_.member().ListFences(context_.timeout);
    const absl::StatusOr<int64_t> revision =
        fences.ok() ? source_.member().ReadRevision(context_.timeout) : fences.status();
    if (!revision.ok()) {
      return revision.status();
    }
    bool is_last = *revision == source_revision_;
    KVORUM_MUTANT(MoveIgnoresLastRevision, is_last = true);
    return fences->has_ours && is_last
               ? absl::OkStatus()
               : absl::AbortedError(
                     "etcd's alarm was lifted during the copy, so the copy can lack writes");
  }

  // Repeats `attempt` until it returns true or the timeout has passed.
  void Retry(const std::function<bool()>& attempt) const {
    const MoveClock::time_point deadline = MoveClock::now() + context_.timeout;
    while (!attempt() && MoveClock::now() < deadline) {
      context_.endpoints->Pause(MoveClock::now() + std::chrono::milliseconds(50));
    }
  }

  absl::Status LiftFence() const {
    absl::Status status;
    Retry([&] { return (status = source_.LiftFence()).ok(); });
    return status;
  }

  void GoBack() {
    source_.StopWatching();
    // That run may have stopped members or moved addresses, so the operator must decide.
    if (checks_.was_fenced()) {
      context_.err << Format(
          "Tenant {} stays frozen, and etcd keeps the alarm of the earlier run. Run the command "
          "again, or lift the alarm with `etcdctl alarm disarm`.\n",
          args_.name);
    } else if (!may_be_fenced_) {
      PrintEtcdUnchanged();
    } else if (const absl::Status status = LiftFence(); !status.ok()) {
      context_.err << Format(
          "etcd may still refuse writes, because its alarm could not be lifted: {}\nTenant {} "
          "stays frozen. When etcd has a quorum, run the command again, or lift the alarm with "
          "`etcdctl alarm disarm`.\n",
          std::string(status.message()), args_.name);
    } else {
      context_.err << Format(
          "etcd takes writes again, and tenant {} stays frozen. Run the command again.\n",
          args_.name);
    }
  }

  // Returns the addresses at which etcd answers for longer than the timeout. A member that shuts
  // down gracefully can outlast the command that stops it.
  std::vector<std::string> AwaitStop() const {
    KVORUM_MUTANT(MoveTrustsStopCommand, return {});
    std::vector<std::string> survivors;
    Retry([&] {
      const bool was_empty = std::exchange(survivors, source_.FindSurvivors()).empty();
      if (was_empty && !survivors.empty()) {
        context_.err << "Waiting until etcd has stopped.\n";
      }
      return survivors.empty();
    });
    return survivors;
  }

  // From here on, clients may have been sent to the tenant, so no failure lifts the fence.
  ExitCode StopAndThaw() {
    Announce(4, "running your command");
    std::string failure = RunStopCommand(args_.stop_command, context_.child_variables);
    KVORUM_MUTANT(MoveIgnoresFailedStop, failure.clear());
    const std::vector<std::string> survivors =
        failure.empty() ? AwaitStop() : std::vector<std::string>();
    const bool has_failed = !failure.empty() || !survivors.empty();
    if (source_.StopWatching() || (has_failed && IsFenceLifted())) {
      const ExitCode code = context_.Refuse(
          "etcd can have writes that the tenant lacks, because its alarm was lifted, or because "
          "etcd 3.4 has exceeded its quota",
          ExitCode::kConflict);
      context_.err << Format(
          "Do not thaw tenant {}. Move the addresses back{}, start etcd, and run the command "
          "again.\n",
          args_.name, ReleaseHint());
      return code;
    }
    if (has_failed) {
      const ExitCode code = context_.Refuse(
          failure.empty() ? fmt::format("your command has succeeded, but etcd still answers at {}",
                                        fmt::join(survivors, ", "))
                          : "your command " + failure,
          ExitCode::kFailed);
      context_.err << Format(
          "Tenant {} is frozen with all of etcd's keys, and this command leaves etcd fenced.\n",
          args_.name);
      PrintBothWays();
      return code;
    }
    Announce(5, "thawing the tenant");
    const auto thawed =
        SetTenantFrozen(context_, args_.name, {.frozen = false, .expected_revision = revision_});
    if (!thawed.ok()) {
      const ExitCode code = context_.Fail(thawed.error());
      context_.err << Format(
          "etcd is stopped. If `kvorumctl tenant describe {0}` shows that the tenant serves, the "
          "move is complete. If it is frozen at revision {1}:\n",
          args_.name, revision_);
      PrintBothWays();
      return code;
    }
    pause_ = MoveClock::now() - fenced_at_;
    PrintResult();
    bool is_served = false;
    Retry([&] { return is_served = source_.IsAnyAddressServed(); });
    if (!is_served) {
      context_.err << "Warning: the tenant does not answer at etcd's addresses, and its leases are "
                      "running. Move the addresses now.\n";
    }
    return ExitCode::kOk;
  }

  // Returns false if etcd cannot be asked.
  bool IsFenceLifted() const {
    const auto fences = source_.member().ListFences(std::chrono::seconds(2));
    return fences.ok() && !fences->has_ours && !source_.FindSurvivors().empty();
  }

  // Returns the command that takes the tenant off etcd's port, if the operator's has put it there.
  std::string ReleaseHint() const {
    const auto now = FindTenant(context_, args_.name);
    return !now.ok() || now->port().port() == checks_.tenant().port().port()
               ? ""
               : fmt::format(" with `kvorumctl tenant alter {} --port {}`", args_.name,
                             checks_.tenant().port().port());
  }

  void PrintBothWays() const {
    context_.err << Format(
        "  To finish, unless etcd's alarm was lifted meanwhile: stop every member of etcd "
        "permanently, move the addresses, and run `kvorumctl tenant thaw {} --yes`.\n"
        "  To go back: move the addresses back{}, start etcd, and run `etcdctl alarm disarm` as "
        "root. You can then run this command again.\n",
        args_.name, ReleaseHint());
  }

  void PrintResult() const {
    if (context_.json()) {
      context_.out << JsonLine(
          {{"tenant", args_.name},
           {"source_revision", std::to_string(source_revision_)},
           {"revision", context_.dry_run ? Json() : Json(CountText(revision_))},
           {"key_count", key_count_},
           {"lease_count", lease_count_},
           {"user_count", user_count_},
           {"bytes", bytes_},
           {"pause_ms", std::chrono::ceil<std::chrono::milliseconds>(pause_).count()}});
      return;
    }
    context_.out << Format(
        "{} {}, {} and {} into tenant {}\n", context_.dry_run ? "would move" : "moved",
        TenantCountText(key_count_, "key"), TenantCountText(lease_count_, "lease"),
        TenantCountText(user_count_, "user"), args_.name);
    if (!context_.dry_run) {
      context_.out << Format("The tenant serves at revision {}, {:.1f} s after the fence.\n",
                             revision_, pause_.count());
    }
  }

  const CommandContext& context_;
  const TenantMoveArgs& args_;
  EtcdSource& source_;
  MoveChecks checks_{context_, args_, source_};
  bool may_be_fenced_ = false;  // by this run
  MoveSeconds download_time_{};
  MoveSeconds pause_{};  // an estimate, until the move has finished
  MoveClock::time_point fenced_at_;
  // These describe the latest snapshot and its import.
  int64_t key_count_ = 0;
  int64_t lease_count_ = 0;
  int64_t user_count_ = 0;
  int64_t file_bytes_ = 0;
  int64_t bytes_ = 0;
  int64_t source_revision_ = 0;
  int64_t revision_ = 0;
};

}  // namespace

ExitCode RunTenantMove(const CommandContext& context, const TenantMoveArgs& args) {
  if (const std::string fault = FindStopCommandFault(args.stop_command); !fault.empty()) {
    return context.Refuse(fault);
  }
  const auto source = EtcdSource::Create(args.source, context.timeout);
  if (!source.ok()) {
    return context.Refuse(std::string(source.status().message()));
  }
  return TenantMover(context, args, **source).Run();
}

}  // namespace kvorum::client::cli
