#include "client/write_pipeline.h"

#include <grpcpp/client_context.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <limits>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "client/cpp/src/failure.h"
#include "kvorum/v1/pipeline.grpc.pb.h"

namespace kvorum::client {

// One pipeline call. It sends and receives on its own threads, because the callback threads of gRPC
// 1.51 sleep when idle and must not hold the last reference to a channel.
class WritePipeline::Stream {
 public:
  Stream(CallBatcher& batcher, std::shared_ptr<grpc::Channel> channel)
      : batcher_(batcher), channel_(std::move(channel)), thread_([this] { Run(); }) {}

  ~Stream() {
    context_.TryCancel();
    thread_.join();
  }

  // Returns false if a write for `channel` should use a new call.
  bool Serves(const std::shared_ptr<grpc::Channel>& channel) const {
    return channel == channel_ && !is_closed_;
  }

  std::optional<grpc::Status> Write(v1::PipelinedWrite write, TimePoint deadline,
                                    v1::PipelinedResult& result) {
    const auto waiter = std::make_shared<Waiter>();
    waiter->write = std::move(write);
    waiter->deadline = deadline;
    std::unique_lock<std::mutex> lock(mutex_);
    if (is_closed_) {
      return std::nullopt;
    }
    const uint64_t tag = ++last_tag_;
    waiters_.emplace_hint(waiters_.end(), tag, waiter);
    if (is_sender_idle_) {
      is_sender_idle_ = false;
      lock.unlock();  // so that the sender does not block on it
      has_work_.notify_one();
      lock.lock();
    }
    const bool is_in_time = waiter->wake.wait_for(lock, deadline - Steady::now(), [&] {
      return waiter->result.has_value() || end_.has_value() || (is_closed_ && tag > sent_tag_);
    });
    waiters_.erase(tag);
    if (!is_in_time) {
      Retire();  // the leader may hang
      return NoAnswerInTime();
    }
    if (!waiter->result.has_value()) {
      const bool was_not_taken = tag > sent_tag_ || end_->ok() || IsRefusal(*end_);
      return was_not_taken ? std::nullopt : end_;
    }
    result = *std::move(waiter->result);
    const v1::PipelinedResult::Failure& failure = result.failure();
    return grpc::Status(static_cast<grpc::StatusCode>(failure.code()), failure.message(),
                        failure.details());
  }

 private:
  using Steady = TimePoint::Steady;
  using Call = grpc::ClientReaderWriter<v1::WriteRequest, v1::WriteResponse>;

  static constexpr int kMaxWritesPerMessage = 1'000;
  static constexpr size_t kFullMessageBytes = 1 << 20;
  static constexpr std::chrono::seconds kMaxIdleTime{1};
  // A call that has never responded in this time may be held up by a proxy that buffers requests.
  static constexpr std::chrono::seconds kMaxFirstResponseTime{1};

  struct Waiter {
    v1::PipelinedWrite write;  // until it is sent
    TimePoint deadline;
    std::optional<v1::PipelinedResult> result;
    std::condition_variable wake;
  };

  // Takes no more writes. Those that were sent keep waiting until their own deadlines. If the call
  // has never responded, batching pauses. REQUIRES: mutex_ held.
  void Retire() {
    if (!has_responded_) {
      batcher_.Pause();
    }
    is_closed_ = true;
    has_work_.notify_one();
    for (auto unsent = waiters_.upper_bound(sent_tag_); unsent != waiters_.end(); ++unsent) {
      unsent->second->wake.notify_one();
    }
  }

  void Run() {
    v1::PipelineService::Stub stub(channel_);
    const std::unique_ptr<Call> call = stub.Write(&context_);
    std::thread sender([&] { Send(*call); });
    for (v1::WriteResponse response; call->Read(&response);) {
      HandOut(response);
    }
    std::unique_lock<std::mutex> lock(mutex_);
    is_closed_ = true;
    has_work_.notify_one();
    lock.unlock();
    sender.join();
    const grpc::Status end = call->Finish();
    lock.lock();
    end_ = end;
    if (IsRefusal(end)) {
      batcher_.Pause();
    }
    for (const auto& [tag, waiter] : waiters_) {
      waiter->wake.notify_one();
    }
  }

  void Send(Call& call) {
    while (const std::optional<v1::WriteRequest> message = AwaitMessage()) {
      if (!call.Write(*message)) {
        return;
      }
    }
    call.WritesDone();
  }

  // Returns the next message, or nullopt if the call has ended or has been idle for too long.
  std::optional<v1::WriteRequest> AwaitMessage() {
    std::unique_lock<std::mutex> lock(mutex_);
    const auto unsent = [this] { return waiters_.upper_bound(sent_tag_); };
    const auto has_work = [&] {
      is_sender_idle_ = !is_closed_ && unsent() == waiters_.end();
      return !is_sender_idle_;
    };
    const auto idle_end = Steady::now() + kMaxIdleTime;
    const auto response_end = start_ + kMaxFirstResponseTime;
    if (!has_responded_) {
      has_work_.wait_until(lock, response_end, has_work);
    }
    const bool is_held_back = !has_responded_ && Steady::now() >= response_end;
    if (is_held_back || !has_work_.wait_until(lock, idle_end, has_work)) {
      Retire();
    }
    if (!is_closed_) {
      lock.unlock();
      std::this_thread::yield();  // lets the callers that are ready to run join this message
      lock.lock();
    }
    if (is_closed_) {
      return std::nullopt;
    }
    v1::WriteRequest message;
    const TimePoint now = Steady::now();
    size_t bytes = 0;
    for (auto next = unsent(); next != waiters_.end() && bytes < kFullMessageBytes &&
                               message.writes_size() < kMaxWritesPerMessage;
         ++next) {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(next->second->deadline - now);
      v1::PipelinedWrite& write = *message.add_writes();
      write = std::move(next->second->write);
      write.set_tag(next->first);
      write.set_timeout_ms(static_cast<uint32_t>(
          std::clamp<int64_t>(left.count(), 1, std::numeric_limits<uint32_t>::max())));
      bytes += write.ByteSizeLong();
      sent_tag_ = next->first;
    }
    return message;
  }

  void HandOut(v1::WriteResponse& response) {
    std::vector<std::shared_ptr<Waiter>> answered;
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      has_responded_ = true;
      for (v1::PipelinedResult& result : *response.mutable_results()) {
        if (const auto found = waiters_.find(result.tag()); found != waiters_.end()) {
          found->second->result = std::move(result);
          answered.push_back(found->second);
        }
      }
    }
    for (const std::shared_ptr<Waiter>& waiter : answered) {
      waiter->wake.notify_one();  // outside the lock, so that the waiter does not block on it
    }
  }

  CallBatcher& batcher_;
  const std::shared_ptr<grpc::Channel> channel_;
  const TimePoint start_ = Steady::now();
  grpc::ClientContext context_;

  std::mutex mutex_;  // guards all below but the thread
  std::condition_variable has_work_;
  std::map<uint64_t, std::shared_ptr<Waiter>> waiters_;  // by tag, the order of sending
  uint64_t last_tag_ = 0;
  uint64_t sent_tag_ = 0;
  std::atomic<bool> is_closed_ = false;  // takes no more writes; Serves reads it without the lock
  bool is_sender_idle_ = false;
  bool has_responded_ = false;
  std::optional<grpc::Status> end_;

  std::thread thread_;  // last, because it uses the other members
};

std::optional<grpc::Status> WritePipeline::Write(const std::shared_ptr<grpc::Channel>& channel,
                                                 v1::PipelinedWrite write, TimePoint deadline,
                                                 v1::PipelinedResult& result) {
  return StreamOn(channel)->Write(std::move(write), deadline, result);
}

std::shared_ptr<WritePipeline::Stream> WritePipeline::StreamOn(
    const std::shared_ptr<grpc::Channel>& channel) {
  std::shared_ptr<Stream> replaced;  // ends after the lock is released
  const std::lock_guard<std::mutex> lock(mutex_);
  if (stream_ == nullptr || !stream_->Serves(channel)) {
    replaced = std::exchange(stream_, std::make_shared<Stream>(*this, channel));
  }
  return stream_;
}

}  // namespace kvorum::client
