#include "tests/bench/fan.h"

#include <algorithm>
#include <cstring>
#include <future>
#include <string_view>
#include <utility>

#include "server/base/check.h"

namespace kvorum::bench {
namespace {

// Each value starts with this mark and the time at which it was sent.
constexpr std::string_view kMark = "kvorum-bench-sent-at";
constexpr auto kPollInterval = std::chrono::milliseconds(20);
constexpr int kFloodInFlight = 4;
constexpr auto kSilenceTimeout = std::chrono::seconds(30);

std::string ValueSentAt(Fan::Clock::time_point sent) {
  std::string value = Value();
  std::memcpy(value.data(), kMark.data(), kMark.size());
  std::memcpy(value.data() + kMark.size(), &sent, sizeof(sent));
  return value;
}

std::chrono::system_clock::time_point DeadlineIn(Fan::Clock::duration timeout) {
  return std::chrono::system_clock::now() + timeout;
}

struct PendingWrite {
  const Fan::Clock::time_point sent = Fan::Clock::now();
  grpc::ClientContext context;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader;
  grpc::ByteBuffer response;
  grpc::Status status;
};

// Sends a write every `interval`, or keeps kFloodInFlight in flight if `interval` is zero.
Arrivals WriteUntil(const System& system, grpc::GenericStub& stub, Fan::Clock::time_point end,
                    Fan::Clock::duration interval) {
  const bool is_flood = interval == Fan::Clock::duration::zero();
  grpc::CompletionQueue queue;
  Arrivals result;
  int open = 0;
  for (auto next = Fan::Clock::now(); next < end || open > 0;) {
    const bool may_send = next < end && (!is_flood || open < kFloodInFlight);
    if (may_send && Fan::Clock::now() >= next) {
      auto* write = new PendingWrite;  // owned by the queue
      const RawCall put = system.Put("bench/stream", ValueSentAt(write->sent));
      write->context.set_deadline(DeadlineIn(kSilenceTimeout));
      write->reader = stub.PrepareUnaryCall(&write->context, put.method, put.Bytes(), &queue);
      write->reader->StartCall();
      write->reader->Finish(&write->response, &write->status, write);
      ++open;
      next = is_flood ? Fan::Clock::now() : next + interval;
      continue;
    }
    void* tag = nullptr;
    bool ok = false;
    const auto deadline = DeadlineIn(may_send ? next - Fan::Clock::now() : kSilenceTimeout);
    if (queue.AsyncNext(&tag, &ok, deadline) == grpc::CompletionQueue::GOT_EVENT) {
      const std::unique_ptr<PendingWrite> write(static_cast<PendingWrite*>(tag));
      --open;
      if (write->status.ok()) {
        result.write_ms.push_back(MillisSince(write->sent));
      } else {
        ++result.errors;
      }
    }
  }
  return result;
}

}  // namespace

struct Fan::Subscriber {
  grpc::ClientContext context;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream;
  grpc::ByteBuffer message;
  enum class Step { kStart, kWrite, kFirstRead, kRead } step = Step::kStart;
  bool is_stalled = false;
};

Fan::Fan(System& system, const Address& member, int count, FanConnections connections)
    : system_(system), leader_(MakeChannels(system.members().front().address, 1).front()) {
  // More connections at once could overflow the server's accept queue.
  constexpr int kMaxConnecting = 100;
  const RawCall subscribe = system.Subscribe();
  while (live_ < count) {
    if (open_ == count || open_ - live_ == kMaxConnecting) {
      KVORUM_CHECK(Turn(kSilenceTimeout), "only {} of {} streams have started", live_, count);
      continue;
    }
    if (open_++ % connections.streams_each == 0) {
      grpc::ChannelArguments arguments;
      arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);  // do not share the connection
      arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, connections.probes_bandwidth ? 1 : 0);
      stubs_.push_back(std::make_unique<grpc::GenericStub>(
          grpc::CreateCustomChannel(member.endpoint, member.credentials, arguments)));
    }
    Subscriber& subscriber = *subscribers_.emplace_back(std::make_unique<Subscriber>());
    subscriber.message = subscribe.Bytes();
    subscriber.stream = stubs_.back()->PrepareCall(&subscriber.context, subscribe.method, &queue_);
    subscriber.stream->StartCall(&subscriber);
  }
}

Fan::~Fan() {
  for (const auto& subscriber : subscribers_) {
    subscriber->context.TryCancel();
  }
  while (open_ > 0 && Turn(kSilenceTimeout)) {
  }
  queue_.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) {
  }
}

Arrivals Fan::Trickle(Clock::duration duration, int rate) {
  return Measure(duration, Clock::duration(std::chrono::seconds(1)) / rate);
}

Arrivals Fan::Flood(Clock::duration duration) { return Measure(duration, {}); }

void Fan::Stall(int percent) {
  stalled_ = std::max(1, live_ * percent / 100);
  for (int i = 0; i < stalled_; ++i) {
    subscribers_[i * (live_ / stalled_)]->is_stalled = true;
  }
}

Arrivals Fan::Measure(Clock::duration duration, Clock::duration interval) {
  arrivals_ = {};
  phase_begin_ = Clock::now();
  std::future<Arrivals> writer = std::async(std::launch::async, WriteUntil, std::cref(system_),
                                            std::ref(leader_), phase_begin_ + duration, interval);
  while (Clock::now() < phase_begin_ + duration ||
         writer.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    Turn(kPollInterval);
  }
  Arrivals writes = writer.get();
  // Late deliveries count too, because leaving them out would flatter a system that falls behind.
  const auto missing = [&] {
    return std::ssize(writes.write_ms) * (live_ - stalled_) - std::ssize(arrivals_.delivery_ms);
  };
  for (auto give_up = Clock::now() + kSilenceTimeout; missing() > 0 && Clock::now() < give_up;) {
    const int64_t before = missing();
    Turn(give_up - Clock::now());
    if (missing() < before) {
      give_up = Clock::now() + kSilenceTimeout;
    }
  }
  arrivals_.errors = writes.errors + std::max<int64_t>(0, missing());
  arrivals_.write_ms = std::move(writes.write_ms);
  arrivals_.seconds = MillisSince(phase_begin_) / 1000;
  return std::move(arrivals_);
}

bool Fan::Turn(Clock::duration timeout) {
  void* tag = nullptr;
  bool ok = false;
  if (queue_.AsyncNext(&tag, &ok, DeadlineIn(timeout)) != grpc::CompletionQueue::GOT_EVENT) {
    return false;
  }
  using Step = Subscriber::Step;
  Subscriber& subscriber = *static_cast<Subscriber*>(tag);
  if (!ok || subscriber.is_stalled) {
    KVORUM_CHECK(subscriber.step == Step::kRead, "stream {} did not start", live_ + 1);
    --open_;
    return true;
  }
  switch (subscriber.step) {
    case Step::kStart:
      subscriber.step = Step::kWrite;
      subscriber.stream->WriteLast(subscriber.message, grpc::WriteOptions(), &subscriber);
      return true;
    case Step::kWrite:
      subscriber.step = Step::kFirstRead;
      break;
    case Step::kFirstRead:
      subscriber.step = Step::kRead;
      ++live_;
      break;
    case Step::kRead:
      CountDeliveries(subscriber.message);
      break;
  }
  subscriber.message.Clear();
  subscriber.stream->Read(&subscriber.message, &subscriber);
  return true;
}

void Fan::CountDeliveries(const grpc::ByteBuffer& message) {
  grpc::Slice slice;
  KVORUM_CHECK(message.TrySingleSlice(&slice).ok() || message.DumpToSingleSlice(&slice).ok(),
               "cannot read a message");
  ++arrivals_.messages;
  const std::string_view bytes(reinterpret_cast<const char*>(slice.begin()), slice.size());
  for (size_t at = bytes.find(kMark); at != std::string_view::npos;
       at = bytes.find(kMark, at + Value().size())) {
    Clock::time_point sent;
    std::memcpy(&sent, bytes.data() + at + kMark.size(), sizeof(sent));
    if (sent >= phase_begin_) {
      arrivals_.delivery_ms.push_back(MillisSince(sent));
    }
  }
}

}  // namespace kvorum::bench
