#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "kvorum/v1/diagnosis.grpc.pb.h"
#include "server/base/worker_pool.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/security.h"
#include "server/security/super_user_check.h"

namespace kvorum::rpc {

// Serves a controller's diagnostics to super-users, whether or not it has joined a cluster. Owned
// by a server; called on gRPC's threads.
class DiagnosisServiceImpl final
    : public RawMethods<v1::DiagnosisService::Service,
                        v1::DiagnosisService::WithRawCallbackMethod_Diagnose,
                        v1::DiagnosisService::WithRawCallbackMethod_DescribeTraffic> {
 public:
  // Called on the service's own thread, so it may block.
  using Source = std::function<v1::DiagnoseResponse()>;
  using TrafficSource =
      std::function<absl::StatusOr<v1::DescribeTrafficResponse>(const v1::DescribeTrafficRequest&)>;

  // `traffic` is null on a controller that has no cluster.
  DiagnosisServiceImpl(Source source, TrafficSource traffic, std::shared_ptr<Security> security,
                       SuperUserCheck check_super_user)
      : source_(std::move(source)),
        traffic_(std::move(traffic)),
        security_(std::move(security)),
        check_super_user_(std::move(check_super_user)) {}

  grpc::ServerUnaryReactor* Diagnose(grpc::CallbackServerContext* context,
                                     const grpc::ByteBuffer* request,
                                     grpc::ByteBuffer* response) override;
  grpc::ServerUnaryReactor* DescribeTraffic(grpc::CallbackServerContext* context,
                                            const grpc::ByteBuffer* request,
                                            grpc::ByteBuffer* response) override;

 private:
  absl::Status Admit(grpc::CallbackServerContext& context, const char* method) const;

  const Source source_;
  const TrafficSource traffic_;
  const std::shared_ptr<Security> security_;
  const SuperUserCheck check_super_user_;
  WorkerPool worker_{"kv-diagnosis", 1};  // last, because its tasks use the other members
};

}  // namespace kvorum::rpc
