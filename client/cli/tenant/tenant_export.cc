#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/input.h"
#include "client/cli/json.h"
#include "client/cli/standard_output.h"
#include "client/cli/tenant/etcd_users.h"
#include "client/cli/tenant/pages.h"
#include "client/cli/tenant/past_time.h"
#include "client/cli/tenant/tenant_source.h"
#include "client/cli/tenant/text.h"
#include "client/common/etcd_snapshot/tenant_users.h"
#include "client/common/etcd_snapshot/writer.h"
#include "client/common/file/atomic_file.h"
#include "client/common/scram/bcrypt.h"

namespace kvorum::client::cli {
namespace {

struct TenantExportArgs {
  std::string name;
  std::string path;
  std::string backup;
  std::string prefix;
  int64_t time_ms = 0;
  std::string root_password_file;
  bool allows_anonymous = false;
};

// The tenant's users, and whether they protect its keys.
struct ExportedAccess {
  v1::TenantStrangerAccess of_strangers = v1::TENANT_STRANGER_ACCESS_UNSPECIFIED;
  v1::ImportTenantRequest::Users users;
};

// Returns the bcrypt hash of the password in the file.
Reading<std::string> HashRootPassword(const std::string& path) {
  const Reading<std::string> password = ReadFirstLine(path);
  if (!password.value) {
    return password;
  }
  std::string hash = HashWithBcrypt(*password.value);
  if (hash.empty()) {
    return {std::nullopt, "etcd's passwords have at most 72 bytes, and no zero byte"};
  }
  return {std::move(hash), ""};
}

// Returns the file's users and roles, or nullopt if it needs no login. They borrow the arguments.
std::optional<etcd_snapshot::Accounts> ChooseAccounts(const TenantExportArgs& args,
                                                      const ExportedAccess& access,
                                                      const std::string& root_hash) {
  if (args.allows_anonymous ||
      (access.of_strangers == v1::TENANT_STRANGER_ACCESS_WRITE && root_hash.empty())) {
    return std::nullopt;
  }
  etcd_snapshot::Accounts accounts =
      etcd_snapshot::AccountsOf(access.users.users(), access.users.roles());
  if (!root_hash.empty()) {
    const auto root = std::ranges::find(accounts.users, "root", &etcd_snapshot::User::name);
    root->password = root_hash;
    root->has_no_password = false;
  }
  return accounts;
}

void NoteLockedUsers(const CommandContext& context, const etcd_snapshot::Accounts& accounts) {
  if (const std::string names = LockedUsersText(accounts.users); !names.empty()) {
    const auto root = std::ranges::find(accounts.users, "root", &etcd_snapshot::User::name);
    context.err << Format(
        "note: the file has authentication on, and etcd cannot use the passwords of {}. {}\n",
        names,
        root->password.empty() ? "Root cannot log in to set them, unless you repeat the export "
                                 "with --root-password-file"
                               : "Root sets them there with `etcdctl user passwd`");
  }
}

// Reads the keys at one revision, and then the leases.
std::optional<CallError> DownloadTenant(const CommandContext& context, const TenantExportArgs& args,
                                        TenantSource& source, ExportedAccess& access) {
  std::vector<v1::TenantContentRecord> content;
  const auto keep = [&content](v1::ReadTenantResponse& page) {
    v1::TenantContentRecord& part = content.emplace_back();
    part.mutable_keys()->Swap(page.mutable_keys());
    part.mutable_leases()->Swap(page.mutable_leases());
  };
  v1::ReadTenantRequest request;
  request.set_name(args.name);
  request.set_prefix(args.prefix);
  request.set_time_ms(args.time_ms);
  request.set_content(v1::ReadTenantRequest::CONTENT_KEYS);
  const Result<v1::ReadTenantResponse> keys = ReadTenantPages(context, request, keep);
  if (!keys.ok()) {
    return keys.error();
  }
  request.set_content(v1::ReadTenantRequest::CONTENT_LEASES);
  request.set_revision(keys->revision());
  request.set_with_users(true);
  const auto keep_with_users = [&](v1::ReadTenantResponse& page) {
    access = {page.stranger_access(), page.users()};
    keep(page);
  };
  if (const auto leases = ReadTenantPages(context, request, keep_with_users); !leases.ok()) {
    return leases.error();
  }
  if (access.of_strangers == v1::TENANT_STRANGER_ACCESS_UNSPECIFIED && !args.allows_anonymous) {
    return LocalError(grpc::StatusCode::FAILED_PRECONDITION,
                      "the leader is too old to export users, so the file would need no login. "
                      "Upgrade all controllers, use --from-backup, or add --allow-anonymous");
  }
  source.Take(keys->revision(), std::move(content));
  return std::nullopt;
}

// A lease can end while its keys are being read. It is exported with a short time to live. A
// key of the past would announce a process that is gone, so it is omitted instead.
void SettleEndedLeases(bool is_past, etcd_snapshot::Snapshot& snapshot) {
  constexpr int64_t kShortestTtlSeconds = 2;
  std::set<int64_t> known = {0};
  for (const etcd_snapshot::Lease& lease : snapshot.leases) {
    known.insert(lease.id);
  }
  if (is_past) {
    std::erase_if(snapshot.keys, [&](const auto& key) { return !known.contains(key.lease); });
  }
  for (const etcd_snapshot::Key& key : snapshot.keys) {
    if (known.insert(key.lease).second) {
      snapshot.leases.push_back({key.lease, kShortestTtlSeconds});
    }
  }
}

// Writes to `out` if `file` is null.
absl::Status WriteEtcdSnapshot(const etcd_snapshot::Snapshot& snapshot,
                               const std::optional<etcd_snapshot::Accounts>& accounts,
                               AtomicFile* file, std::ostream& out) {
  constexpr size_t kChunkBytes = size_t{1} << 20;
  etcd_snapshot::Writer writer(snapshot.revision);
  if (accounts.has_value()) {
    writer.EnableAuthentication(*accounts);
  }
  for (const etcd_snapshot::Lease& lease : snapshot.leases) {
    writer.Add(lease);
  }
  for (const etcd_snapshot::Key& key : snapshot.keys) {
    writer.Add(key);
  }
  while (!writer.Prepare(kChunkBytes)) {
  }
  for (std::string chunk; !(chunk = writer.Next(kChunkBytes)).empty();) {
    if (file == nullptr) {
      out << chunk;
    } else if (absl::Status status = file->Write(chunk); !status.ok()) {
      return status;
    }
  }
  if (file != nullptr) {
    return file->Commit();
  }
  return out.flush() ? absl::OkStatus() : absl::DataLossError("cannot write to the output");
}

void PrintTenantExport(const CommandContext& context, const TenantExportArgs& args,
                       const etcd_snapshot::Snapshot& snapshot, std::ostream& out) {
  if (context.json()) {
    out << JsonLine({{"tenant", args.name},
                     {"revision", std::to_string(snapshot.revision)},
                     {"key_count", snapshot.keys.size()},
                     {"lease_count", snapshot.leases.size()}});
    return;
  }
  out << Format("exported {} and {} of tenant {} at revision {}\n",
                TenantCountText(std::ssize(snapshot.keys), "key"),
                TenantCountText(std::ssize(snapshot.leases), "lease"), args.name,
                snapshot.revision);
}

ExitCode RunTenantExport(const CommandContext& context, const TenantExportArgs& args) {
  const bool is_printed = IsStandardOutput(args.path);
  const absl::StatusOr<std::unique_ptr<AtomicFile>> file =
      is_printed ? std::unique_ptr<AtomicFile>()
                 : AtomicFile::Open(args.path, {.allows_stream = true});
  if (!file.ok()) {
    return context.Refuse(std::string(file.status().message()), ExitCode::kFailed);
  }
  if (is_printed ? ::isatty(STDOUT_FILENO) != 0 : (*file)->is_terminal()) {
    return context.Refuse("the output is a terminal. Name a file or redirect the output");
  }
  const Reading<std::string> root_hash = args.root_password_file.empty()
                                             ? Reading<std::string>{"", ""}
                                             : HashRootPassword(args.root_password_file);
  if (!root_hash.value) {
    return context.Refuse(root_hash.why);
  }
  TenantSource source;
  ExportedAccess access;
  if (args.backup.empty()) {
    if (const std::optional<CallError> error = DownloadTenant(context, args, source, access)) {
      return context.Fail(*error);
    }
    SettleEndedLeases(/*is_past=*/args.time_ms != 0, source.snapshot());
  } else if (const std::string problem = source.Load(context, args.backup, args.name);
             !problem.empty() || !source.is_backup()) {
    return context.Refuse(problem.empty() ? args.backup + " is an etcd snapshot, not a backup"
                                          : problem);
  } else {
    access.of_strangers = source.stranger_access();
    *access.users.mutable_users() = source.saved_settings().bindings();
    *access.users.mutable_roles() = source.saved_settings().roles();
  }
  if (!args.prefix.empty() || args.time_ms != 0) {
    source.KeepPrefix(args.prefix);
  }
  const auto accounts = ChooseAccounts(args, access, *root_hash.value);
  if (accounts.has_value()) {
    NoteLockedUsers(context, *accounts);
  }
  if (const absl::Status status =
          WriteEtcdSnapshot(source.snapshot(), accounts, file->get(), context.out);
      !status.ok()) {
    return context.Refuse(std::string(status.message()), ExitCode::kFailed);
  }
  PrintTenantExport(context, args, source.snapshot(), is_printed ? context.err : context.out);
  return ExitCode::kOk;
}

}  // namespace

void AddTenantExportCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<TenantExportArgs>();
  CLI::App& command = *app.get_subcommand("tenant")->add_subcommand(
      "export", "Save a tenant's keys, leases and users as an etcd snapshot");
  command.add_option("NAME", args->name, "Specify the tenant's name")->required();
  command.add_option("FILE", args->path, "Write to this file, or - for standard output")
      ->required();
  command.add_option("--prefix", args->prefix,
                     "Export only the keys with this prefix, and their leases");
  command
      .add_option("--from-backup", args->backup,
                  "Read this backup, or - for standard input, instead of a cluster")
      ->type_name("FILE");
  AddPastTimeOption(command, "--at", args->time_ms, "Export the state of this age or time")
      ->excludes("--from-backup");
  command
      .add_option("--root-password-file", args->root_password_file,
                  "Turn authentication on in the file, and give root the password in this file")
      ->type_name("FILE");
  command
      .add_flag("--allow-anonymous", args->allows_anonymous,
                "Write a file without users, which etcd serves to every client")
      ->excludes("--root-password-file");
  command.callback([&context, args] {
    context.is_offline = !args->backup.empty();
    context.action = [&context, args] { return RunTenantExport(context, *args); };
  });
}

}  // namespace kvorum::client::cli
