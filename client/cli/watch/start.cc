#include "client/cli/watch/start.h"

#include <fmt/format.h>

#include "client/retry.h"
#include "kvorum/v1/stream.grpc.pb.h"

namespace kvorum::client::cli {

Result<v1::Position> FindWatchStart(const CommandContext& context, int64_t offset) {
  v1::FindPositionRequest request;
  request.set_offset(offset);
  const Result<v1::FindPositionResponse> found = context.client->FindPosition(request);
  if (found.ok()) {
    return found->position();
  }
  return found.error().reason == v1::POSITION_OUT_OF_RANGE
             ? LocalError(grpc::StatusCode::NOT_FOUND,
                          fmt::format("--from {}: {}", offset, found.error().message))
             : found.error();
}

Result<uint64_t> FindFilterId(const CommandContext& context, const v1::SubscribeFilter& filter) {
  v1::SubscribeRequest request;
  *request.mutable_filter() = filter;
  v1::SubscribeResponse first;
  CallPlan plan;
  plan.kind = CallKind::kRead;
  plan.deadline = TimePoint::Steady::now() + context.timeout;
  const auto read_hello = [&](const std::shared_ptr<grpc::Channel>& channel,
                              grpc::ClientContext& call) {
    const auto stream = v1::MetadataStreamService::Stub(channel).Subscribe(&call, request);
    if (!stream->Read(&first)) {
      return stream->Finish();
    }
    call.TryCancel();
    return grpc::Status::OK;
  };
  if (const Result<std::string> answered = RunCall(*context.endpoints, plan, read_hello);
      !answered.ok()) {
    return answered.error();
  }
  return first.updates().empty() ? 0 : first.updates(0).hello().filter_id();
}

}  // namespace kvorum::client::cli
