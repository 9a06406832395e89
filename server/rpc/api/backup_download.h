#pragma once

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "server/backup/backup_writer.h"
#include "server/base/budget.h"
#include "server/rpc/api/stall_watch.h"
#include "server/runtime/event_loop.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_observer.h"

namespace kvorum::rpc {

// Limits the backups in progress, because each holds an image in memory, and owns the thread that
// encodes them. gRPC's callback threads must not encode, because they also carry Raft traffic.
// Must outlive every BackupDownload.
class OpenBackups final : private LoopDriver {
 public:
  static constexpr size_t kMost = 4;

  OpenBackups(NodeRunner& runner, StallWatch& stalls)
      : runner_(runner),
        stalls_(stalls),
        budget_({"backup_downloads", "concurrent backup downloads", kMost}, &runner.budgets()) {
    encoder_.Start(*this);
  }
  ~OpenBackups() override { encoder_.Stop(); }

  NodeRunner& runner() { return runner_; }
  StallWatch& stalls() { return stalls_; }
  Budget& budget() { return budget_; }

  // Runs `task` on the encoder thread.
  void Post(Task task) { encoder_.Post(std::move(task)); }

 private:
  TimePoint NextDeadline() const override { return kNever; }
  void OnTimer(Now /*now*/) override {}
  void OnTurnEnd(Now /*now*/) override {}

  NodeRunner& runner_;
  StallWatch& stalls_;
  Budget budget_;
  EventLoop encoder_{"kv-backup", Mailbox::Limits(), ThreadKind::kWorker};
};

// One response to DownloadBackup. The next piece is encoded when the caller has taken the last one.
// Owns itself until OnDone, which comes after Begin or Refuse.
class BackupDownload final : public grpc::ServerWriteReactor<grpc::ByteBuffer> {
 public:
  BackupDownload(grpc::CallbackServerContext& context, RequestObserver& observer, OpenBackups& open)
      : context_(context), observer_(observer), open_(open), stall_(open.stalls(), context) {}

  // Sets the owner and the cancellation of the call, before its request is dispatched.
  void SetRequest(const RequestContext& request) { request_ = request; }

  // Starts the download. Call it once, on any thread.
  void Begin(const absl::StatusOr<BackupSource>& source);

  void OnSendInitialMetadataDone(bool ok) override { PostNext(ok); }
  void OnWriteDone(bool ok) override { PostNext(ok); }
  void OnCancel() override;
  void OnDone() override;

 private:
  void PostNext(bool ok);
  void SendNext(bool ok);  // on the encoder thread
  void End(const absl::Status& status);

  grpc::CallbackServerContext& context_;
  RequestObserver& observer_;
  OpenBackups& open_;
  StallWatch::Call stall_;
  RequestContext request_;
  Budget::Lease lease_;
  bool is_whole_ = false;
  int64_t made_ms_ = 0;
  OpenDownloads::RevokedFlag is_revoked_;
  std::optional<backup::BackupWriter> writer_;
  grpc::ByteBuffer message_;  // of the write in flight
};

}  // namespace kvorum::rpc
