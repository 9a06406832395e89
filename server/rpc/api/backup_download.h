#pragma once

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include <atomic>
#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "server/backup/backup_writer.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_observer.h"

namespace kvorum::rpc {

// How many backups are under way: each holds an image in memory, whatever is written meanwhile.
class OpenBackups {
 public:
  static constexpr int kMost = 4;

  // False if there is no room for another.
  bool Begin();
  void End() { --count_; }

 private:
  std::atomic<int> count_{0};
};

// One answer of DownloadBackup. gRPC's threads lay out the file, as fast as the caller takes it.
// Owns itself until OnDone, which comes after Begin or Refuse.
class BackupDownload final : public grpc::ServerWriteReactor<grpc::ByteBuffer> {
 public:
  BackupDownload(grpc::CallbackServerContext& context, RequestObserver& observer, OpenBackups& open)
      : context_(context), observer_(observer), open_(open) {}

  // Once; on any thread.
  void Begin(const absl::StatusOr<BackupSource>& source);

  void OnSendInitialMetadataDone(bool ok) override { GoOn(ok); }
  void OnWriteDone(bool ok) override { GoOn(ok); }
  void OnDone() override;

 private:
  void GoOn(bool ok);
  void End(const absl::Status& status);

  grpc::CallbackServerContext& context_;
  RequestObserver& observer_;
  OpenBackups& open_;
  bool is_counted_ = false;  // among the open ones
  bool is_whole_ = false;
  int64_t made_ms_ = 0;
  std::optional<backup::BackupWriter> writer_;
  grpc::ByteBuffer message_;  // of the write in flight
};

}  // namespace kvorum::rpc
