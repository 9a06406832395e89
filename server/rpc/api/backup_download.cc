#include "server/rpc/api/backup_download.h"

#include <grpcpp/server_context.h>

#include <string>
#include <utility>

#include "kvorum/v1/maintenance.pb.h"
#include "server/rpc/api/call_context.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {

void BackupDownload::Begin(const absl::StatusOr<BackupSource>& source) {
  if (!source.ok()) {
    End(source.status());
    return;
  }
  absl::StatusOr<Budget::Lease> lease = open_.budget().Acquire(request_.owner());
  if (!lease.ok()) {
    End(lease.status());
    return;
  }
  lease_ = *std::move(lease);
  made_ms_ = source->head.made_ms();
  is_revoked_ = source->is_revoked;
  writer_.emplace(source->head, source->image);
  StartSendInitialMetadata();
}

void BackupDownload::PostNext(bool ok) {
  stall_.OnWriteDone();
  // The reactor outlives the task, because OnDone comes only after Finish.
  open_.Post([this, ok](Now /*now*/) { SendNext(ok); });
}

void BackupDownload::SendNext(bool ok) {
  if (!ok) {
    End(absl::CancelledError("the caller is gone"));
    return;
  }
  if (is_revoked_ != nullptr && is_revoked_->is_set()) {
    End(MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
                  "the caller was blocked or lost its permission during the download"));
    return;
  }
  v1::DownloadBackupResponse response;
  response.set_data(writer_->Next());
  if (response.data().empty()) {
    is_whole_ = true;
    End(absl::OkStatus());
    return;
  }
  message_.Clear();  // gRPC aborts if it serializes into a buffer that is not empty
  WriteResponse(response, &message_);
  stall_.OnWriteStarted();
  StartWrite(&message_);
}

void BackupDownload::End(const absl::Status& status) {
  writer_.reset();  // frees the image here instead of in OnDone, which runs on a gRPC thread
  lease_.Release();
  observer_.OnReply("MaintenanceService/DownloadBackup", status.code());
  Finish(ToGrpcStatus(status));
}

void BackupDownload::OnCancel() { PostCancel(open_.runner(), request_.cancellation); }

void BackupDownload::OnDone() {
  if (is_whole_ && !context_.IsCancelled()) {
    observer_.OnBackupDownloaded(made_ms_);
  }
  delete this;
}

}  // namespace kvorum::rpc
