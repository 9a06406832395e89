#include "client/cli/tenant/tenant_import.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/json.h"
#include "client/cli/tenant/access_options.h"
#include "client/cli/tenant/calls.h"
#include "client/cli/tenant/etcd_users.h"
#include "client/cli/tenant/tenant_source.h"
#include "client/cli/tenant/text.h"
#include "client/common/etcd_snapshot/reader.h"
#include "client/random_id.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

// The controllers' rules. They are checked here too, so that an import does not fail halfway.
constexpr size_t kTenantKeyOverheadBytes = 128;
constexpr size_t kMaxTenantKeyBytes = 3 << 20;  // with its value
constexpr size_t kDefaultRequestBytes = 3 << 19;
constexpr int64_t kMinTenantTtlSeconds = 2;
constexpr int64_t kMaxTenantTtlSeconds = 9'000'000'000;

constexpr size_t kTenantStepBytes = 1 << 20;

size_t TenantBytesOf(const etcd_snapshot::Key& key) {
  return key.key.size() + key.value.size() + kTenantKeyOverheadBytes;
}

// Moves the contents of one file into one tenant.
class TenantImporter {
 public:
  TenantImporter(const CommandContext& context, const TenantImportArgs& args, TenantSource& source)
      : context_(context), args_(args), source_(source), snapshot_(source.snapshot()) {
    std::set<int64_t> leases = {0};
    for (const etcd_snapshot::Lease& lease : snapshot_.leases) {
      leases.insert(lease.id);
    }
    for (etcd_snapshot::Key& key : snapshot_.keys) {
      total_bytes_ += static_cast<int64_t>(TenantBytesOf(key));
      if (!leases.contains(key.lease)) {
        key.lease = 0;
        ++orphan_count_;
      }
    }
    FillRandomly(&import_id_, sizeof import_id_);
    import_id_ |= 1;
  }

  ExitCode Run() {
    const Result<v1::TenantInfo> tenant = FindTarget();
    if (!tenant.ok()) {
      return context_.Fail(tenant.error());
    }
    // That leader would neither wait for the holders of locks nor keep a protected file protected.
    if (!recreates_ && tenant->stranger_access() == v1::TENANT_STRANGER_ACCESS_UNSPECIFIED) {
      return context_.Refuse(
          "the leader is too old to import safely. Upgrade all controllers, and run the command "
          "again");
    }
    if (const std::string obstacle = FindObstacle(*tenant); !obstacle.empty()) {
      return context_.Refuse(obstacle, ExitCode::kConflict);
    }
    if (const std::string problem = ChooseUsers(); !problem.empty()) {
      return context_.Refuse(problem);
    }
    if (args_.use != Use::kMove) {
      PrintNotes();
    }
    if (const std::string loss = DescribeLoss(*tenant);
        !loss.empty() && !is_dry_run() && args_.use == Use::kCommand &&
        !context_.Confirm(loss, args_.is_sure, /*script_needs_yes=*/true)) {
      return ExitCode::kFailed;
    }
    if (!SendBegin()) {
      return context_.Fail(error_);
    }
    if (!is_dry_run() && !(WaitUntilImporting() && SendContent() && SendFinish())) {
      const ExitCode code = context_.Fail(error_);
      if (args_.use == Use::kCommand) {
        context_.err << Format(
            "The import is incomplete, and tenant {} does not serve until one succeeds. Run the "
            "command again.\n",
            args_.name);
      }
      return code;
    }
    if (args_.use == Use::kCommand) {
      PrintResult(tenant->is_frozen());
    }
    return ExitCode::kOk;
  }

  int64_t revision() const { return response_.revision(); }
  int64_t total_bytes() const { return total_bytes_; }

 private:
  using Use = TenantImportArgs::Use;

  bool is_dry_run() const { return context_.dry_run || args_.use == Use::kTrial; }
  int64_t key_count() const { return static_cast<int64_t>(snapshot_.keys.size()); }
  int64_t lease_count() const { return static_cast<int64_t>(snapshot_.leases.size()); }

  bool restores_settings() const { return args_.with_users && source_.is_backup(); }

  // Returns the tenant. If the import creates it again, the result has only its limits.
  Result<v1::TenantInfo> FindTarget() {
    Result<v1::TenantInfo> tenant = FindTenant(context_, args_.name);
    if (tenant.ok() || tenant.error().code != grpc::StatusCode::NOT_FOUND || !source_.is_backup() ||
        source_.saved_settings().name() != args_.name) {
      return tenant;
    }
    if (!args_.with_users) {
      return LocalError(grpc::StatusCode::NOT_FOUND,
                        Format("there is no tenant {}. Add --with-users to create it with the "
                               "users, the port and the limits that it has in the backup",
                               args_.name));
    }
    recreates_ = true;
    v1::TenantInfo saved;
    saved.set_is_frozen(source_.saved_settings().is_frozen());
    saved.mutable_limits()->set_max_bytes(
        std::max(source_.saved_settings().max_bytes(), total_bytes_));
    saved.mutable_limits()->set_max_leases(
        std::max(source_.saved_settings().max_leases(), lease_count()));
    limits_ = saved.limits();
    return saved;
  }

  // Returns why the file's users cannot be imported, or an empty string.
  std::string ChooseUsers() {
    if (!args_.with_users || source_.is_backup()) {
      return "";
    }
    Reading<v1::ImportTenantRequest::Users> users = ImportedUsersOf(snapshot_);
    if (!users.value) {
      return users.why;
    }
    users_ = *std::move(users.value);
    return "";
  }

  // Returns what the operator must confirm, or an empty string.
  std::string DescribeLoss(const v1::TenantInfo& tenant) const {
    std::vector<std::string> losses;
    if (args_.replaces && tenant.key_count() > 0) {
      losses.push_back(fmt::format("permanently deletes {} of tenant {}",
                                   TenantCountText(tenant.key_count(), "key"), args_.name));
    } else if (tenant.state() == v1::TENANT_STATE_SERVING && tenant.history_bytes() > 0) {
      losses.push_back(
          fmt::format("permanently erases the history of tenant {}, from which "
                      "`kvorumctl tenant undo` can bring back deleted keys",
                      args_.name));
    }
    if (const std::string names = LockedUsersText(snapshot_.users);
        users_.has_value() && !names.empty()) {
      losses.push_back(fmt::format("leaves {} without a working password", names));
    }
    return losses.empty() ? "" : fmt::format("this {}", fmt::join(losses, ", and "));
  }

  void PrintLockWait() const {
    if (response_.longer_lease_count() > 0 && !args_.lock_holders_stopped) {
      context_.err << Format(
          "note: the import does not wait for {} with keys and a time to live "
          "above five minutes. Restart their holders if those are locks\n",
          TenantCountText(response_.longer_lease_count(), "lease"));
    }
    if (response_.lock_wait_ms() > 0) {
      context_.err << Format(
          "The import {} up to {} s, until the holders of the tenant's locks have noticed their "
          "loss. --lock-holders-stopped skips that wait.\n",
          is_dry_run() ? "would wait" : "waits", response_.lock_wait_ms() / 1'000);
    }
  }

  // Returns the reason why the file does not fit the tenant, or an empty string.
  std::string FindObstacle(const v1::TenantInfo& tenant) const {
    if (!args_.replaces && args_.use == Use::kCommand &&
        tenant.state() == v1::TENANT_STATE_SERVING &&
        tenant.key_count() + tenant.lease_count() > 0) {
      return fmt::format(
          "tenant {} has {} and {}. {}", args_.name, TenantCountText(tenant.key_count(), "key"),
          TenantCountText(tenant.lease_count(), "lease"),
          args_.prefix.empty() ? "Add --replace to delete them" : "--prefix needs an empty tenant");
    }
    if (total_bytes_ > tenant.limits().max_bytes()) {
      return fmt::format(
          "the keys need {}, but the limit is {}. Raise it with `kvorumctl tenant alter {} "
          "--max-bytes SIZE`",
          TenantSizeText(total_bytes_), TenantSizeText(tenant.limits().max_bytes()), args_.name);
    }
    if (lease_count() > tenant.limits().max_leases()) {
      return fmt::format(
          "the file has {} leases, but the limit is {}. Raise it with `kvorumctl tenant alter {} "
          "--max-leases COUNT`",
          lease_count(), tenant.limits().max_leases(), args_.name);
    }
    for (const etcd_snapshot::Key& key : snapshot_.keys) {
      if (key.key.size() + key.value.size() > kMaxTenantKeyBytes) {
        return fmt::format("the key {} has {} bytes with its value, but at most {} are supported",
                           ValueText(key.key), key.key.size() + key.value.size(),
                           kMaxTenantKeyBytes);
      }
    }
    return "";
  }

  void PrintNotes() const {
    if (!snapshot_.has_hash) {
      context_.err << "note: a member's database has no hash, and lacks the latest writes unless "
                      "that member was up to date and shut down gracefully\n";
    }
    if (orphan_count_ > 0) {
      context_.err << Format("note: the import detaches {} from leases that no longer exist\n",
                             TenantCountText(orphan_count_, "key"));
    }
    if (!snapshot_.users.empty() && !args_.with_users && args_.use != Use::kCommand) {
      context_.err << "note: etcd's users are not moved, because its authentication is off\n";
    } else if (!snapshot_.users.empty() && !args_.with_users) {
      context_.err << Format(
          "note: the tenant keeps its own users, and these are not imported: {}. To keep their "
          "passwords and permissions, add --with-users. `kvorumctl tenant bind` would give a user "
          "all keys\n",
          EtcdUsersText(snapshot_.users));
    }
    if (const std::string names = LockedUsersText(snapshot_.users);
        users_.has_value() && !names.empty()) {
      context_.err << Format(
          "note: the file has no working password for {}. Set those with "
          "`kvorumctl tenant bind` after the import\n",
          names);
    }
    const auto is_large = [](const etcd_snapshot::Key& key) {
      return key.key.size() + key.value.size() > kDefaultRequestBytes;
    };
    if (const auto large = std::ranges::find_if(snapshot_.keys, is_large);
        large != snapshot_.keys.end()) {
      context_.err << Format(
          "note: clients can write {} again, such as {}, only if "
          "etcd-max-request-bytes is above its default of 1.5 MiB\n",
          TenantCountText(std::ranges::count_if(snapshot_.keys, is_large), "key"),
          ValueText(large->key));
    }
  }

  // Sends the step in `request_`. This and the following functions set `error_` if they fail.
  bool Send() {
    request_.set_name(args_.name);
    request_.set_import_id(import_id_);
    if (users_.has_value() && !request_.has_content()) {
      *request_.mutable_users() = *users_;
    }
    if (restores_settings() && !request_.has_content()) {
      v1::TenantRecord& saved = *request_.mutable_saved_settings() = source_.saved_settings();
      saved.set_max_bytes(limits_.max_bytes());
      saved.set_max_leases(limits_.max_leases());
    }
    request_.set_file_stranger_access(source_.stranger_access());
    request_.set_allow_anonymous(args_.allows_anonymous);
    v1::ImportTenantRequest request = WithTenantOptions(context_, std::exchange(request_, {}));
    request.mutable_options()->set_validate_only(is_dry_run());
    const auto answer = context_.client->ImportTenant(std::move(request));
    if (answer.ok()) {
      response_ = *answer;
    } else {
      error_ = answer.error();
    }
    return answer.ok();
  }

  bool SendBegin() {
    v1::ImportTenantRequest::Begin& begin = *request_.mutable_begin();
    begin.set_revision(snapshot_.revision);
    begin.set_replace(args_.replaces);
    begin.set_requires_frozen(args_.use == Use::kMove);
    begin.set_lock_holders_stopped(args_.lock_holders_stopped);
    begin.mutable_size()->set_bytes(total_bytes_);
    begin.mutable_size()->set_key_count(key_count());
    begin.mutable_size()->set_lease_count(lease_count());
    // The leases of any other file have had no holders in this tenant.
    if (source_.is_backup() && source_.saved_settings().name() == args_.name) {
      std::set<int64_t> ttls = {source_.saved_settings().longest_lease_seconds()};
      for (const etcd_snapshot::Lease& lease : snapshot_.leases) {
        ttls.insert(lease.ttl_seconds);
      }
      begin.mutable_lease_seconds()->Add(ttls.begin(), ttls.end());
    }
    if (!Send()) {
      return false;
    }
    PrintLockWait();
    return true;
  }

  // A new leader waits for the holders of locks again. The repeated step reports or ends that wait.
  bool WaitUntilImporting() {
    return WaitUntilCleared() || (error_.code == grpc::StatusCode::DEADLINE_EXCEEDED &&
                                  SendBegin() && WaitUntilCleared());
  }

  // Waits while the leader removes the old content. Only a lack of progress counts as a timeout.
  bool WaitUntilCleared() {
    using std::chrono::steady_clock;
    const auto timeout = context_.timeout + std::chrono::milliseconds(response_.lock_wait_ms());
    auto deadline = steady_clock::now() + timeout;
    for (int64_t remaining = -1; steady_clock::now() < deadline;) {
      const Result<v1::TenantInfo> tenant = FindTenant(context_, args_.name);
      if (!tenant.ok()) {
        error_ = tenant.error();
        return false;
      }
      if (tenant->state() != v1::TENANT_STATE_CLEARING) {
        return true;
      }
      const int64_t now_remaining =
          tenant->bytes() + tenant->history_bytes() + tenant->lease_count();
      if (std::exchange(remaining, now_remaining) != now_remaining) {
        deadline = steady_clock::now() + timeout;
      }
      context_.endpoints->Pause(steady_clock::now() + std::chrono::milliseconds(50));
    }
    error_ = LocalError(grpc::StatusCode::DEADLINE_EXCEEDED, "the old keys are not being removed");
    return false;
  }

  // Sends the pending items if another one of `bytes` does not fit into their step. Every item
  // counts with a key's overhead, so a step has fewer than 10,000.
  bool Reserve(size_t bytes) {
    if (step_bytes_ > 0 && step_bytes_ + bytes > kTenantStepBytes && !Flush()) {
      return false;
    }
    step_bytes_ += bytes;
    return true;
  }

  bool Flush() { return std::exchange(step_bytes_, 0) == 0 || Send(); }

  bool SendContent() {
    for (const etcd_snapshot::Lease& lease : snapshot_.leases) {
      if (!Reserve(kTenantKeyOverheadBytes)) {
        return false;
      }
      v1::TenantLeaseRecord& record = *request_.mutable_content()->add_leases();
      record.set_lease_id(lease.id);
      record.set_ttl_seconds(
          std::clamp(lease.ttl_seconds, kMinTenantTtlSeconds, kMaxTenantTtlSeconds));
    }
    constexpr auto kImportReportInterval = std::chrono::seconds(2);
    auto next_report = std::chrono::steady_clock::now() + kImportReportInterval;
    int64_t sent = 0;
    for (const etcd_snapshot::Key& key : snapshot_.keys) {
      if (!Reserve(TenantBytesOf(key))) {
        return false;
      }
      if (const auto now = std::chrono::steady_clock::now(); now >= next_report) {
        context_.err << Format("sent {} of {} keys\n", sent, key_count());
        next_report = now + kImportReportInterval;
      }
      v1::TenantKey& record = *request_.mutable_content()->add_keys();
      record.set_key(std::string(key.key));
      record.set_value(std::string(key.value));
      record.set_create_revision(key.create_revision);
      record.set_mod_revision(key.mod_revision);
      record.set_version(key.version);
      record.set_lease(key.lease);
      ++sent;
    }
    return Flush();
  }

  bool SendFinish() {
    request_.mutable_finish()->set_key_count(key_count());
    request_.mutable_finish()->set_lease_count(lease_count());
    return Send();
  }

  void PrintResult(bool is_frozen) const {
    if (context_.json()) {
      std::vector<std::string_view> users;
      for (const etcd_snapshot::User& user : snapshot_.users) {
        users.push_back(user.name);
      }
      // Revisions are strings, as in the JSON of all messages.
      context_.out << JsonLine(
          {{"tenant", args_.name},
           {"file_revision", std::to_string(snapshot_.revision)},
           {"revision", context_.dry_run ? Json() : Json(CountText(response_.revision()))},
           {"key_count", key_count()},
           {"lease_count", lease_count()},
           {"bytes", total_bytes_},
           {"detached_key_count", orphan_count_},
           {"users", users}});
      return;
    }
    context_.out << Format("{} {} ({}) and {} of revision {} into tenant {}\n",
                           context_.dry_run ? "would import" : "imported",
                           TenantCountText(key_count(), "key"), TenantSizeText(total_bytes_),
                           TenantCountText(lease_count(), "lease"), snapshot_.revision, args_.name);
    if (users_.has_value()) {
      context_.out << Format("The file's {} and {} replace all those of the tenant.\n",
                             TenantCountText(users_->users_size(), "user"),
                             TenantCountText(users_->roles_size(), "role"));
    }
    if (restores_settings()) {
      context_.out << Format("The tenant has the backup's {} and {}{}.\n",
                             TenantCountText(source_.saved_settings().bindings_size(), "user"),
                             TenantCountText(source_.saved_settings().roles_size(), "role"),
                             recreates_ ? ", its port and its limits" : "");
    }
    if (!context_.dry_run) {
      context_.out << Format("The tenant continues at revision {}.\n", response_.revision());
    }
    if (is_frozen) {
      context_.out << Format("It is frozen until you run `kvorumctl tenant thaw {}`.\n",
                             args_.name);
    }
  }

  const CommandContext& context_;
  const TenantImportArgs& args_;
  const TenantSource& source_;
  etcd_snapshot::Snapshot& snapshot_;
  bool recreates_ = false;   // the tenant does not exist
  v1::TenantLimits limits_;  // of a recreated tenant, which can have held more than its saved ones
  int64_t total_bytes_ = 0;
  int64_t orphan_count_ = 0;
  uint64_t import_id_ = 0;
  std::optional<v1::ImportTenantRequest::Users> users_;
  v1::ImportTenantRequest request_;
  size_t step_bytes_ = 0;
  v1::ImportTenantResponse response_;  // to the last step
  CallError error_;
};

}  // namespace

TenantImportResult ImportTenantSource(const CommandContext& context, const TenantImportArgs& args,
                                      TenantSource& source) {
  TenantImporter importer(context, args, source);
  const ExitCode code = importer.Run();
  return {code, importer.revision(), importer.total_bytes()};
}

}  // namespace kvorum::client::cli
