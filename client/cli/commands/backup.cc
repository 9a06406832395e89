#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/backup_file.h"
#include "client/cli/cli.h"
#include "client/cli/generations.h"
#include "client/cli/standard_output.h"
#include "client/common/file/atomic_file.h"
#include "client/retry.h"
#include "kvorum/v1/maintenance.grpc.pb.h"

namespace kvorum::client::cli {
namespace {

constexpr char kStandardStream[] = "-";

struct SaveArgs {
  std::string file;
  bool is_stale = false;
};

// Downloads and verifies a backup, and writes it to a file or a stream. A backup for a stream is
// held in memory until it is complete. The download can then be retried, a slow reader does not
// occupy the controller, and the reader receives nothing if the download fails.
class Download {
 public:
  // If `file` is null, the backup goes to `context.out`.
  Download(const CommandContext& context, AtomicFile* file, bool is_stale)
      : context_(context), file_(file) {
    request_.mutable_options()->set_consistency(is_stale ? v1::CONSISTENCY_LOCAL
                                                         : v1::CONSISTENCY_LINEARIZABLE);
  }

  const v1::BackupHead& head() const { return head_; }
  int64_t size_bytes() const { return size_bytes_; }

  // Downloads from one controller. The timeout restarts whenever data arrives.
  grpc::Status Run(const std::shared_ptr<grpc::Channel>& channel) {
    absl::Status taken = Restart();
    if (!taken.ok()) {
      return Broken(taken);
    }
    v1::MaintenanceService::Stub stub(channel);
    grpc::ClientContext call;
    const auto stream = stub.DownloadBackup(&call, request_);
    v1::DownloadBackupResponse response;
    bool is_late = false;
    const auto read = [&] {
      const CallTimer::Limit limit(context_.endpoints->call_timer(), call,
                                   std::chrono::steady_clock::now() + context_.timeout);
      const bool has_more = stream->Read(&response);
      is_late = limit.is_over();
      return has_more;
    };
    while (taken.ok() && !is_late && read()) {
      taken = Take(std::move(*response.mutable_data()));
    }
    if (!taken.ok()) {
      call.TryCancel();
    }
    const grpc::Status status = stream->Finish();
    if (!taken.ok()) {
      return Broken(taken);
    }
    if (is_late) {
      return {grpc::StatusCode::DEADLINE_EXCEEDED,
              fmt::format("no data received for {}", context_.timeout_text)};
    }
    return status.ok() ? Check() : status;
  }

  // Completes the output after a successful Run. Waits as long as a reader needs.
  absl::Status Commit() {
    if (file_ == nullptr) {
      for (const std::string& piece : held_) {
        context_.out.write(piece.data(), static_cast<std::streamsize>(piece.size()));
      }
      return context_.out.flush() ? absl::OkStatus()
                                  : absl::DataLossError("cannot write the backup to the output");
    }
    for (const std::string& piece : held_) {
      if (absl::Status status = file_->Write(piece); !status.ok()) {
        return status;
      }
    }
    return file_->Commit();
  }

 private:
  // Returns an error that is not retried on another controller.
  static grpc::Status Broken(const absl::Status& status) {
    return {grpc::StatusCode::DATA_LOSS, std::string(status.message())};
  }

  bool is_stream() const { return file_ == nullptr || file_->is_stream(); }

  absl::Status Restart() {
    scan_ = context_.backups->ScanChecksums();
    size_bytes_ = 0;
    held_.clear();
    return is_stream() ? absl::OkStatus() : file_->Truncate();
  }

  absl::Status Take(std::string bytes) {
    size_bytes_ += static_cast<int64_t>(bytes.size());
    if (const absl::Status status = scan_->Add(bytes); !status.ok()) {
      return absl::DataLossError("the download is invalid: " + std::string(status.message()));
    }
    if (!is_stream()) {
      return file_->Write(bytes);
    }
    held_.push_back(std::move(bytes));
    return absl::OkStatus();
  }

  grpc::Status Check() {
    const absl::StatusOr<InspectedBackup> backup = scan_->Finish();
    if (!backup.ok()) {
      return Broken(backup.status());
    }
    head_ = backup->head;
    return {};
  }

  const CommandContext& context_;
  AtomicFile* const file_;
  std::vector<std::string> held_;  // only for a stream
  v1::DownloadBackupRequest request_;
  std::unique_ptr<BackupScan> scan_;  // for the current attempt
  int64_t size_bytes_ = 0;
  v1::BackupHead head_;
};

ExitCode ReportSaved(const CommandContext& context, const SaveArgs& args, bool is_printed,
                     const Download& download) {
  const v1::BackupHead& head = download.head();
  std::ostream& out = is_printed ? context.err : context.out;
  if (context.json()) {
    out << ToJson(head, /*on_one_line=*/is_printed) << "\n";
    return ExitCode::kOk;
  }
  out << Format("{}: cluster {} up to offset {}, {} bytes", is_printed ? "saved" : args.file,
                head.cluster_id(), head.end().offset(), download.size_bytes());
  if (args.is_stale) {
    out << Format("; it ends in epoch {}, and its last write was at {}, {} before it was saved",
                  head.end().epoch(), TimeText(head.last_append_time_ms()),
                  AgeText(head.made_ms() - head.last_append_time_ms()));
  }
  out << "\n";
  return ExitCode::kOk;
}

// Returns false if the backup could come from the wrong one of two histories. Only the given
// endpoints are asked, so that an operator can save each side.
bool HasOneSource(const CommandContext& context, const v1::BackupHead& head) {
  const std::vector<std::string> endpoints = context.endpoints->configured();
  if (endpoints.size() < 2) {
    return true;
  }
  const Generations generations = CompareGenerations(AskAtOnce(context, endpoints));
  if (generations.kind == Generations::kOne) {
    return true;
  }
  const bool is_current = generations.successor == head.end().generation();
  context.err << Format("{}{} {}\n", is_current ? "warning: " : "", generations.problem,
                        generations.fix);
  return is_current;
}

ExitCode SaveBackup(const CommandContext& context, const SaveArgs& args) {
  const auto fail = [&](const absl::Status& status) {
    return context.Fail(LocalError(grpc::StatusCode::INTERNAL, std::string(status.message())));
  };
  const bool is_printed = IsStandardOutput(args.file);
  const absl::StatusOr<std::unique_ptr<AtomicFile>> file =
      is_printed ? std::unique_ptr<AtomicFile>()
                 : AtomicFile::Open(args.file, {.allows_stream = true});
  if (!file.ok()) {
    return fail(file.status());
  }
  if (is_printed ? &context.out == &std::cout && ::isatty(STDOUT_FILENO) != 0
                 : (*file)->is_terminal()) {
    return context.Refuse(
        "the output is a terminal, which would damage the backup. Name a file or redirect the "
        "output, and run docker exec or kubectl exec without -t.");
  }
  Download download(context, file->get(), args.is_stale);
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
  if (!HasOneSource(context, download.head())) {
    return context.Refuse("nothing was saved, because the controllers do not share one history",
                          ExitCode::kUnhealthy);
  }
  const absl::Status status = download.Commit();
  return status.ok() ? ReportSaved(context, args, is_printed, download) : fail(status);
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
  context.out << Format("{} is valid\n", file == kStandardStream ? "the backup" : file)
              << SummaryText(summary);
  return ExitCode::kOk;
}

}  // namespace

void AddBackupCommands(CLI::App& app, CommandContext& context) {
  CLI::App* noun = app.add_subcommand(
      "backup",
      "Save and verify backups. Backups contain SCRAM credentials, so store them securely");
  noun->require_subcommand(1);
  const auto args = std::make_shared<SaveArgs>();
  CLI::App* save =
      AddVerb(*noun, context, "save",
              "Save all committed metadata to a file. --timeout limits the time without progress",
              &SaveBackup, args);
  save->add_option("file", args->file, "Write to this file, or - for standard output")->required();
  save->add_flag("--stale", args->is_stale,
                 "Save one controller's whole log, even without a leader. It may lack recent "
                 "writes, or include uncommitted ones");
  const auto file = std::make_shared<std::string>();
  CLI::App* check =
      noun->add_subcommand("check", "Verify a backup offline and summarize its contents");
  check->add_option("file", *file, "Read this backup, or - for standard input")->required();
  check->callback([&context, file] {
    context.is_offline = true;
    context.action = [&context, file] { return CheckBackup(context, *file); };
  });
}

}  // namespace kvorum::client::cli
