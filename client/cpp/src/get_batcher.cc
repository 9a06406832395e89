#include "client/cpp/src/get_batcher.h"

#include <grpcpp/client_context.h>

#include <utility>

#include "client/cpp/src/failure.h"
#include "kvorum/v1/entry.grpc.pb.h"

namespace kvorum::client {
namespace {

constexpr size_t kMaxGetsPerBatch = 1000;

}  // namespace

std::optional<GetBatcher::Answer> GetBatcher::Get(const std::shared_ptr<grpc::Channel>& channel,
                                                  const v1::GetEntryRequest& request,
                                                  TimePoint deadline) {
  const auto waiter = std::make_shared<Waiter>();
  waiter->name.set_namespace_(request.namespace_());
  waiter->name.set_key(request.key());
  LaneKey key(channel.get(), request.cluster_id(), request.options().SerializeAsString());
  std::unique_lock<std::mutex> lock(mutex_);
  const auto place = lanes_.try_emplace(std::move(key)).first;
  Lane& lane = place->second;
  ++lane.callers;
  lane.unsent.push_back(waiter);
  const auto may_send = [&] {
    return !waiter->is_sent && lane.calls_in_flight < kMaxCallsInFlight;
  };
  waiter->wake.wait_for(lock, deadline - TimePoint::Steady::now(),
                        [&] { return waiter->is_done || may_send(); });
  Batch batch;
  if (may_send()) {
    batch = TakeBatch(lane, waiter);
    ++lane.calls_in_flight;
    lock.unlock();
    v1::GetEntriesResponse response = Send(channel, request, batch, deadline);
    lock.lock();
    --lane.calls_in_flight;
    HandOut(std::move(response), batch);
    if (!lane.unsent.empty()) {
      lane.unsent.front()->wake.notify_one();
    }
  } else if (!waiter->is_sent) {
    std::erase(lane.unsent, waiter);
  }
  std::optional<Answer> answer = std::move(waiter->answer);
  if (--lane.callers == 0) {
    lanes_.erase(place);
  }
  lock.unlock();
  for (const std::shared_ptr<Waiter>& answered : batch) {
    answered->wake.notify_one();  // outside the lock, so that the waiter does not block on it
  }
  return answer;
}

GetBatcher::Batch GetBatcher::TakeBatch(Lane& lane, const std::shared_ptr<Waiter>& sender) {
  std::erase(lane.unsent, sender);
  Batch batch = {sender};
  for (; !lane.unsent.empty() && batch.size() < kMaxGetsPerBatch; lane.unsent.pop_front()) {
    batch.push_back(std::move(lane.unsent.front()));
  }
  for (const std::shared_ptr<Waiter>& waiter : batch) {
    waiter->is_sent = true;
  }
  return batch;
}

v1::GetEntriesResponse GetBatcher::Send(const std::shared_ptr<grpc::Channel>& channel,
                                        const v1::GetEntryRequest& like, const Batch& batch,
                                        TimePoint deadline) {
  v1::GetEntriesRequest request;
  request.set_cluster_id(like.cluster_id());
  *request.mutable_options() = like.options();
  for (const std::shared_ptr<Waiter>& waiter : batch) {
    *request.add_names() = std::move(waiter->name);
  }
  grpc::ClientContext context;
  context.set_deadline(ToGrpcTime(deadline));
  context.AddMetadata("kvorum-no-forward", "1");
  const CallTimer::Limit limit(timer_, context, deadline);
  v1::GetEntriesResponse response;
  const grpc::Status status = v1::EntryService::Stub(channel).GetMany(&context, request, &response);
  if (IsRefusal(status)) {
    Pause();
  }
  if (!status.ok()) {
    response.Clear();
  }
  return response;
}

void GetBatcher::HandOut(v1::GetEntriesResponse response, const Batch& batch) {
  int index = 0;
  for (const std::shared_ptr<Waiter>& waiter : batch) {
    waiter->is_done = true;
    if (index < response.results_size()) {
      v1::GetEntriesResponse::Result& result = *response.mutable_results(index++);
      Answer& answer = waiter->answer.emplace();
      *answer.response.mutable_header() = response.header();
      *answer.response.mutable_entry() = std::move(*result.mutable_entry());
      answer.status = result.status();
    }
  }
}

}  // namespace kvorum::client
