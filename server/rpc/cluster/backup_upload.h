#pragma once

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include <optional>

#include "absl/status/status.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/backup/backup.h"
#include "server/base/worker_pool.h"
#include "server/rpc/cluster/cluster_service.h"

namespace kvorum::rpc {

// One Restore call. It replays the backup as it arrives and then passes it to the host. Each
// message is processed on `pool` before the next is read. Owns itself until OnDone.
class BackupUpload final : public grpc::ServerReadReactor<grpc::ByteBuffer> {
 public:
  // `admitted` is the result of authorizing the caller. `response` must be valid until OnDone.
  BackupUpload(ClusterHost& host, WorkerPool& pool, const absl::Status& admitted,
               grpc::ByteBuffer* response);

  void OnReadDone(bool ok) override;
  void OnDone() override { delete this; }

 private:
  void Process(bool has_message);
  absl::Status Take(const v1::RestoreRequest& request);
  void End(const absl::StatusOr<v1::InitializeResponse>& result);

  ClusterHost& host_;
  WorkerPool& pool_;
  grpc::ByteBuffer* const response_;
  grpc::ByteBuffer message_;  // of the read in flight
  std::optional<v1::InitializeRequest> cluster_;
  backup::BackupLoader loader_;
};

}  // namespace kvorum::rpc
