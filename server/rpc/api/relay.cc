#include "server/rpc/api/relay.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "server/rpc/api/forwarded_call.h"
#include "server/rpc/peer/raft_methods.h"
#include "server/rpc/transport/traceparent.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

// Returns the time until the caller's deadline.
Duration DescribeRelayedCall(const Forwarder::Call& call, v1::RelayCallsRequest::Call& out) {
  grpc::Slice whole;
  std::ignore = call.request.DumpToSingleSlice(&whole);
  out.set_method(std::string(call.method));
  out.set_request(whole.begin(), whole.size());
  out.set_traceparent(std::string(TraceparentOf(*call.context)));
  out.set_delay_ms(static_cast<uint32_t>(
      std::chrono::ceil<std::chrono::milliseconds>(ReadSteadyTime() - call.arrival).count()));
  const TimePoint deadline = DeadlineFromSystemTime(call.context->deadline());
  if (deadline == kNever) {
    return Duration::max();
  }
  const Duration timeout = deadline - ReadClock().now;
  out.set_timeout_us(timeout / std::chrono::microseconds(1));
  return timeout;
}

void FinishRelayedCall(const v1::RelayCallsResponse::Result& result, Forwarder::Call& call) {
  if (result.code() != grpc::StatusCode::OK) {
    return call.done(
        {static_cast<grpc::StatusCode>(result.code()), result.message(), result.details()});
  }
  const grpc::Slice slice(result.response());
  *call.response = grpc::ByteBuffer(&slice, 1);
  call.done(grpc::Status::OK);
}

}  // namespace

Relay::Relay(NodeRunner& runner, http::SharedLoop& loop, std::shared_ptr<Security> security)
    : runner_(runner),
      loop_(loop),
      security_(std::move(security)),
      calls_(loop, security_, PeerCalls::Services::kRaft) {}

void Relay::Send(Write write) {
  Returned returned;
  bool is_added = false;
  if (const MutexLock lock(mutex_); write.call->arrival < next_leader_check_) {
    Add(std::exchange(write, {}), returned);
    is_added = true;
  }
  if (is_added) {
    return FlushAndFallBack(returned);
  }
  const bool is_running = runner_.Inspect([this, write](Now /*now*/, const Node& node) {
    Returned after_check;
    {
      const MutexLock lock(mutex_);
      CheckLeader(node, after_check);
      Add(write, after_check);
    }
    FlushAndFallBack(after_check);
  });
  if (!is_running) {
    write.fall_back();
  }
}

void Relay::CheckLeader(const Node& node, Returned& returned) {
  const Epoch epoch = node.core().epoch();
  const raft::Voter* voter =
      node.core().voters().Find(node.core().heard_leader_id().value_or(NodeId(-1)));
  if (voter == nullptr || node.core().is_leader() || epoch == epoch_of_old_leader_ || is_stopped_) {
    leader_.reset();
    AdvanceAll(returned);
  } else {
    leader_ = Leader{*voter, epoch};
  }
  next_leader_check_ = ReadSteadyTime() + kLeaderCheckInterval;
}

void Relay::Add(Write write, Returned& returned) {
  const Evidence caller = EvidenceOf(*write.call->context);
  const std::tuple key(std::string_view(caller.address), caller.certificate,
                       security_->settings().needs_login() ? caller.login : std::string_view());
  auto queue = queues_.find(key);
  if (queue == queues_.end()) {
    queue = queues_.emplace(Queues::key_type(key), Queue()).first;
  }
  queue->second.waiting.push_back(std::move(write));
  Advance(queue, returned);
}

void Relay::Advance(Queues::iterator queue, Returned& returned) {
  auto& [waiting, open_batches] = queue->second;
  if (!leader_.has_value()) {
    std::ranges::move(std::exchange(waiting, {}), std::back_inserter(returned));
  }
  while (waiting.size() >= (open_batches < kOpenBatchesPerCaller ? 1 : kMaxWritesPerBatch)) {
    StartBatch(queue, returned);
  }
  if (waiting.empty() && open_batches == 0) {
    queues_.erase(queue);
  }
}

void Relay::AdvanceAll(Returned& returned) {
  for (auto next = queues_.begin(); next != queues_.end();) {
    Advance(next++, returned);
  }
}

void Relay::StartBatch(Queues::iterator queue, Returned& returned) {
  const auto& [address, certificate, login] = queue->first;
  v1::RelayCallsRequest request;
  request.set_address(address);
  request.set_certificate(certificate);
  request.set_issuers(security_->IssuersOf(certificate));
  request.set_login(login);
  Batch batch{queue, leader_->epoch};
  Duration timeout = Duration::zero();
  for (std::deque<Write>& waiting = queue->second.waiting;
       !waiting.empty() && batch.writes.size() < kMaxWritesPerBatch; waiting.pop_front()) {
    timeout = std::max(timeout, DescribeRelayedCall(*waiting.front().call, *request.add_calls()));
    batch.writes.push_back(std::move(waiting.front()));
  }
  const uint64_t number = ++last_batch_;
  batch.peer_call = calls_.Call<v1::RelayCallsResponse>(
      leader_->voter, kRelayCalls.path, request, std::min(timeout, kLongestTimeout),
      [this, number](const absl::StatusOr<v1::RelayCallsResponse>& response,
                     const SocketAddresses& /*addresses*/) { EndBatch(number, response); });
  if (batch.peer_call == 0) {
    std::ranges::move(batch.writes, std::back_inserter(returned));
    return;
  }
  ++queue->second.open_batches;
  batches_.emplace(number, std::move(batch));
}

void Relay::EndBatch(uint64_t number, const absl::StatusOr<v1::RelayCallsResponse>& response) {
  const bool is_old_leader = absl::IsUnimplemented(response.status());
  std::vector<Write> writes;
  Returned returned;
  {
    const MutexLock lock(mutex_);
    auto ended = batches_.extract(number);
    if (ended.empty()) {
      return;
    }
    Batch& batch = ended.mapped();
    writes = std::move(batch.writes);
    if (is_old_leader) {
      epoch_of_old_leader_ = batch.epoch;
      leader_.reset();
    }
    --batch.queue->second.open_batches;
    Advance(batch.queue, returned);
    batch_ended_.NotifyAll();
  }
  // The next batch leaves before this one's responses are written.
  FlushAndFallBack(returned);
  if (is_old_leader || WasNotSent(response.status()) || (response.ok() && response->is_refused())) {
    return FlushAndFallBack(writes);
  }
  const bool is_answered = response.ok() && std::ssize(writes) == response->results_size();
  for (int index = 0; const Write& write : writes) {
    is_answered ? FinishRelayedCall(response->results(index++), *write.call)
                : write.call->done(UnknownForwardedOutcome());
  }
}

void Relay::EndBefore(Epoch epoch) {
  std::vector<uint64_t> ended;
  Returned returned;
  {
    const MutexLock lock(mutex_);
    if (leader_.has_value() && leader_->epoch < epoch) {
      leader_.reset();
    }
    next_leader_check_ = {};
    AdvanceAll(returned);
    for (const auto& [number, batch] : batches_) {
      if (batch.epoch < epoch) {
        calls_.Cancel(batch.peer_call);
        ended.push_back(number);
      }
    }
  }
  FlushAndFallBack(returned);
  for (const uint64_t number : ended) {
    EndBatch(number, absl::CancelledError("there is a new leader"));
  }
}

void Relay::Stop(std::chrono::system_clock::time_point deadline) {
  Returned returned;
  {
    const MutexLock lock(mutex_);
    is_stopped_ = true;
    leader_.reset();
    AdvanceAll(returned);
  }
  FlushAndFallBack(returned);
  {
    const MutexLock lock(mutex_);
    while (!batches_.empty() && batch_ended_.WaitUntil(mutex_, deadline)) {
    }
  }
  calls_.Stop();
}

void Relay::FlushAndFallBack(const Returned& returned) {
  loop_.Flush();
  for (const Write& write : returned) {
    write.fall_back();
  }
}

}  // namespace kvorum::rpc
