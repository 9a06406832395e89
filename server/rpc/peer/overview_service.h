#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "kvorum/v1/overview.grpc.pb.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/security.h"

namespace kvorum::rpc {

// Serves this controller's overview to the web UI of other controllers. Owned by a server; called
// on gRPC's threads.
class OverviewServiceImpl final
    : public RawMethods<v1::OverviewService::Service,
                        v1::OverviewService::WithRawCallbackMethod_GetOverview> {
 public:
  using Done = std::function<void(const absl::StatusOr<v1::GetOverviewResponse>&)>;
  // Must not block. Calls `done` once, on any thread.
  using Source = std::function<void(Done done)>;

  OverviewServiceImpl(Source source, std::shared_ptr<Security> security)
      : source_(std::move(source)), security_(std::move(security)) {}

  grpc::ServerUnaryReactor* GetOverview(grpc::CallbackServerContext* context,
                                        const grpc::ByteBuffer* request,
                                        grpc::ByteBuffer* response) override;

 private:
  const Source source_;
  const std::shared_ptr<Security> security_;
};

}  // namespace kvorum::rpc
