#include "server/rpc/cluster/backup_upload.h"

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {

BackupUpload::BackupUpload(ClusterHost& host, WorkerPool& pool, const absl::Status& admitted,
                           grpc::ByteBuffer* response)
    : host_(host), pool_(pool), response_(response) {
  if (admitted.ok()) {
    StartRead(&message_);
  } else {
    End(admitted);
  }
}

absl::Status BackupUpload::Take(const v1::RestoreRequest& request) {
  if (!cluster_.has_value()) {
    if (!request.cluster().has_origin()) {
      return InvalidRequest("cluster.origin: the first message must identify the backup");
    }
    cluster_ = request.cluster();
    KVORUM_RETURN_IF_ERROR(host_.CheckInitialize(*cluster_));
  }
  return loader_.Add(request.data());
}

void BackupUpload::OnReadDone(bool ok) {
  pool_.Submit([this, ok](const absl::Status& go) {
    if (go.ok()) {
      Process(ok);
    } else {
      End(go);
    }
  });
}

void BackupUpload::Process(bool has_message) {
  if (!has_message) {  // the upload is complete
    const absl::StatusOr<backup::Backup> backup = loader_.Finish();
    End(backup.ok() ? host_.Restore(*cluster_, *backup)
                    : absl::StatusOr<v1::InitializeResponse>(backup.status()));
    return;
  }
  const absl::StatusOr<v1::RestoreRequest> request = ParseRequest<v1::RestoreRequest>(&message_);
  const absl::Status status = request.ok() ? Take(*request) : request.status();
  if (!status.ok()) {
    End(status);
  } else if (const v1::DescribeNodeResponse node = host_.Describe();
             node.initialized() && !node.kraft_directory().accepts_recovery()) {
    End(host_.Initialize(*cluster_));  // the host was already restored from this backup
  } else {
    StartRead(&message_);
  }
}

void BackupUpload::End(const absl::StatusOr<v1::InitializeResponse>& result) {
  if (result.ok()) {
    WriteResponse(*result, response_);
  }
  Finish(ToGrpcStatus(result.status()));
}

}  // namespace kvorum::rpc
