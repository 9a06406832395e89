#include <fmt/core.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/cli/backup_file.h"
#include "client/cli/cli.h"
#include "client/cli/whole_file.h"
#include "client/retry.h"
#include "kvorum/v1/maintenance.grpc.pb.h"

namespace kvorum::client::cli {
namespace {

constexpr char kStandardStream[] = "-";

struct SaveArgs {
  std::string file;
  bool is_stale = false;
};

// A backup on its way from a controller to a file, or to stdout. Owned by SaveBackup; its thread.
class Download {
 public:
  // `file` null: to `context.out`.
  Download(const CommandContext& context, WholeFile* file, bool is_stale)
      : context_(context), file_(file) {
    request_.mutable_options()->set_consistency(is_stale ? v1::CONSISTENCY_LOCAL
                                                         : v1::CONSISTENCY_LINEARIZABLE);
  }

  const v1::BackupHead& head() const { return head_; }
  int64_t size_bytes() const { return size_bytes_; }

  // Asks one controller. As long as more comes it may take as long as it likes.
  grpc::Status Run(const std::shared_ptr<grpc::Channel>& channel) {
    if (std::string fault = BeginAnew(); !fault.empty()) {
      return Broken(std::move(fault));
    }
    v1::MaintenanceService::Stub stub(channel);
    grpc::ClientContext call;
    const auto stream = stub.DownloadBackup(&call, request_);
    v1::DownloadBackupResponse response;
    std::string fault;
    bool is_late = false;
    while (fault.empty()) {
      const CallTimer::Limit limit(context_.endpoints->call_timer(), call,
                                   std::chrono::steady_clock::now() + context_.timeout);
      if (!stream->Read(&response)) {
        is_late = limit.is_over();
        break;
      }
      fault = Take(response.data());
    }
    if (!fault.empty()) {
      call.TryCancel();
    }
    const grpc::Status status = stream->Finish();
    if (!fault.empty()) {
      return Broken(std::move(fault));
    }
    if (is_late) {
      return {grpc::StatusCode::DEADLINE_EXCEEDED,
              fmt::format("nothing came for {}", context_.timeout_text)};
    }
    return status.ok() ? Check() : status;
  }

 private:
  // What no other controller can do better.
  static grpc::Status Broken(std::string fault) {
    return {grpc::StatusCode::DATA_LOSS, std::move(fault)};
  }

  std::string BeginAnew() {
    const bool is_first = scan_ == nullptr;
    const bool is_printed = file_ == nullptr && size_bytes_ > 0;
    if (is_printed) {
      return "the connection broke when a part of the backup was printed already";
    }
    scan_ = context_.backups->ScanChecksums();
    size_bytes_ = 0;
    return is_first || file_ == nullptr ? "" : file_->Restart();
  }

  std::string Take(const std::string& bytes) {
    size_bytes_ += static_cast<int64_t>(bytes.size());
    const absl::Status status = scan_->Add(bytes);
    if (!status.ok()) {
      return "what came is no backup: " + std::string(status.message());
    }
    if (file_ != nullptr) {
      return file_->Write(bytes);
    }
    return context_.out.write(bytes.data(), static_cast<std::streamsize>(bytes.size()))
               ? ""
               : "the output cannot be written";
  }

  grpc::Status Check() {
    const absl::StatusOr<InspectedBackup> backup = scan_->Finish();
    if (!backup.ok()) {
      return Broken(std::string(backup.status().message()));
    }
    head_ = backup->head;
    return {};
  }

  const CommandContext& context_;
  WholeFile* const file_;
  v1::DownloadBackupRequest request_;
  std::unique_ptr<BackupScan> scan_;  // of the present attempt
  int64_t size_bytes_ = 0;
  v1::BackupHead head_;
};

ExitCode ReportSaved(const CommandContext& context, const SaveArgs& args,
                     const Download& download) {
  const v1::BackupHead& head = download.head();
  const bool is_printed = args.file == kStandardStream;
  std::ostream& out = is_printed ? context.err : context.out;
  if (context.json()) {
    out << ToJson(head, /*on_one_line=*/is_printed) << "\n";
    return ExitCode::kOk;
  }
  out << Format("{}: cluster {} up to offset {}, {} bytes", is_printed ? "saved" : args.file,
                head.cluster_id(), head.end().offset(), download.size_bytes());
  if (args.is_stale) {
    out << Format("; its last commit is of {}, {} before it was saved",
                  TimeText(head.last_append_time_ms()),
                  AgeText(head.made_ms() - head.last_append_time_ms()));
  }
  out << "\n";
  return ExitCode::kOk;
}

ExitCode SaveBackup(const CommandContext& context, const SaveArgs& args) {
  Reading<std::unique_ptr<WholeFile>> file;
  if (args.file != kStandardStream) {
    file = WholeFile::Begin(args.file);
    if (!file.value.has_value()) {
      return context.Fail(LocalError(grpc::StatusCode::INTERNAL, file.why));
    }
  }
  WholeFile* const target = file.value.has_value() ? file.value->get() : nullptr;
  Download download(context, target, args.is_stale);
  CallPlan plan;
  plan.kind = CallKind::kRead;
  plan.deadline = std::chrono::steady_clock::now() + context.timeout;
  const Result<std::string> answered =
      RunCall(*context.endpoints, plan,
              [&](const std::shared_ptr<grpc::Channel>& channel,
                  grpc::ClientContext& /*of_attempt*/) { return download.Run(channel); });
  if (!answered.ok()) {
    return context.Fail(answered.error());
  }
  if (target != nullptr) {
    if (std::string fault = target->Finish(); !fault.empty()) {
      return context.Fail(LocalError(grpc::StatusCode::INTERNAL, std::move(fault)));
    }
  }
  return ReportSaved(context, args, download);
}

ExitCode CheckBackup(const CommandContext& context, const std::string& file) {
  const Result<InspectedBackup> backup = ReadBackup(*context.backups, file);
  if (!backup.ok()) {
    return context.Fail(backup.error());
  }
  const v1::BackupSummary summary = backup->summary;
  if (context.json()) {
    return context.PrintJson(summary);
  }
  context.out << Format("{} is whole\n", file == kStandardStream ? "the backup" : file)
              << SummaryText(summary);
  return ExitCode::kOk;
}

}  // namespace

void AddBackupCommands(CLI::App& app, CommandContext& context) {
  CLI::App* noun = app.add_subcommand(
      "backup", "The whole metadata in a file. It has the keys of users: keep it as safe as them");
  noun->require_subcommand(1);
  const auto args = std::make_shared<SaveArgs>();
  CLI::App* save = AddVerb(*noun, context, "save",
                           "Save what is committed now; --timeout is for how long nothing may come",
                           &SaveBackup, args);
  save->add_option("file", args->file, "Where to; -: standard output")->required();
  save->add_flag(
      "--stale", args->is_stale,
      "Also without a leader: what one controller knows, which may lack the last writes");
  const auto file = std::make_shared<std::string>();
  CLI::App* check =
      noun->add_subcommand("check", "Replay a backup, and show what it holds; asks no controller");
  check->add_option("file", *file, "The backup; -: standard input")->required();
  check->callback([&context, file] {
    context.is_offline = true;
    context.action = [&context, file] { return CheckBackup(context, *file); };
  });
}

}  // namespace kvorum::client::cli
