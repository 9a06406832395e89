#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.grpc.pb.h"
#include "server/backup/backup.h"
#include "server/base/worker_pool.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/security.h"
#include "server/security/super_user_check.h"

namespace kvorum::rpc {

// Who answers ClusterService: a controller that waits to be told its cluster, or one that belongs
// to one. Owned by the composition root, outlives the service; any thread.
class ClusterHost {
 public:
  virtual ~ClusterHost() = default;
  virtual v1::DescribeNodeResponse Describe() const = 0;
  // Every check of Initialize but whether the other voters can be reached.
  virtual absl::Status CheckInitialize(const v1::InitializeRequest& request) const = 0;
  virtual absl::StatusOr<v1::InitializeResponse> Initialize(
      const v1::InitializeRequest& request) = 0;
  // With a backup that was read whole. Who belongs to a cluster says whether it is that one.
  virtual absl::StatusOr<v1::InitializeResponse> Restore(const v1::InitializeRequest& request,
                                                         const backup::Backup& /*backup*/) {
    return Initialize(request);
  }
  virtual absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest& request) = 0;
  virtual absl::StatusOr<v1::BirthResponse> Birth(const v1::BirthRequest& request) = 0;
  virtual absl::StatusOr<v1::DescribeMoveResponse> DescribeMove(
      const v1::DescribeMoveRequest& /*request*/) const {
    return absl::UnimplementedError("this controller was not started by `kvorumd kafka start`");
  }
};

// Owned by a server; called by gRPC's threads. The host is called only on the service's own
// threads, because it writes files and holds its locks meanwhile.
class ClusterServiceImpl final
    : public RawMethods<v1::ClusterService::Service,
                        v1::ClusterService::WithRawCallbackMethod_DescribeNode,
                        v1::ClusterService::WithRawCallbackMethod_CheckInitialize,
                        v1::ClusterService::WithRawCallbackMethod_Initialize,
                        v1::ClusterService::WithRawCallbackMethod_Restore,
                        v1::ClusterService::WithRawCallbackMethod_Join,
                        v1::ClusterService::WithRawCallbackMethod_Birth,
                        v1::ClusterService::WithRawCallbackMethod_DescribeMove> {
 public:
  using Context = grpc::CallbackServerContext;
  using Reactor = grpc::ServerUnaryReactor;
  using Bytes = grpc::ByteBuffer;

  ClusterServiceImpl(ClusterHost& host, ListenerKind listener, std::shared_ptr<Security> security,
                     SuperUserCheck check_super_user)
      : host_(host),
        listener_(listener),
        security_(std::move(security)),
        check_super_user_(std::move(check_super_user)) {}

  Reactor* DescribeNode(Context* context, const Bytes* request, Bytes* response) override;
  Reactor* CheckInitialize(Context* context, const Bytes* request, Bytes* response) override;
  Reactor* Initialize(Context* context, const Bytes* request, Bytes* response) override;
  grpc::ServerReadReactor<Bytes>* Restore(Context* context, Bytes* response) override;
  Reactor* Join(Context* context, const Bytes* request, Bytes* response) override;
  Reactor* Birth(Context* context, const Bytes* request, Bytes* response) override;
  Reactor* DescribeMove(Context* context, const Bytes* request, Bytes* response) override;

 private:
  // Whether the caller may: anybody whom the listener knows, as `sender` of the request on that of
  // the controllers.
  absl::Status Admit(const Context& context, std::optional<NodeId> sender = std::nullopt) const;
  // Requires a super-user on both listeners, and also a controller on the controller listener.
  absl::Status AdmitSuperUser(const Context& context, std::string_view method) const;

  ClusterHost& host_;
  const ListenerKind listener_;
  const std::shared_ptr<Security> security_;
  const SuperUserCheck check_super_user_;
  // Last, because their tasks use the other members. Queries do not queue behind writes.
  WorkerPool queries_{"kv-describe", 1};
  WorkerPool writes_{"kv-bootstrap", 1};
};

}  // namespace kvorum::rpc
