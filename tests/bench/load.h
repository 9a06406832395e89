#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace kvorum::bench {

// What one closed-loop run measured.
struct LoadResult {
  double per_second = 0;
  double p50_ms = 0;
  double p99_ms = 0;
  double p999_ms = 0;
  double max_ms = 0;
  uint64_t errors = 0;
  uint64_t answers = 0;  // all, also those of the warm-up
};

struct LoadOptions {
  int in_flight = 1;
  int channels = 8;
  std::chrono::milliseconds warm_up{500};
  std::chrono::milliseconds duration{3000};
};

// Counts the answers of one run that come after its warm-up and before its end. One thread at a
// time.
class Tally {
 public:
  using Clock = std::chrono::steady_clock;

  explicit Tally(const LoadOptions& options)
      : begin_(Clock::now() + options.warm_up), end_(begin_ + options.duration) {}

  // Returns false once the run is over.
  bool Add(Clock::time_point sent, bool is_ok);
  LoadResult Summarize();

 private:
  const Clock::time_point begin_;
  const Clock::time_point end_;
  LoadResult result_;
  std::vector<uint32_t> latencies_us_;
};

// What request number `n` writes or reads: 100,000 keys in a scattered order, 256 bytes each.
inline constexpr uint64_t kKeys = 100'000;
std::string KeyOf(uint64_t n);
const std::string& Value();

inline double MillisSince(std::chrono::steady_clock::time_point start) {
  return std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - start)
      .count();
}

// Returns 0 if there are no values. REQUIRES: `percent` is below 100.
double Percentile(std::vector<double> values, size_t percent);
double Median(std::vector<double> values);

// `in_flight` requests over `channels` connections, each replaced as its answer arrives. `start`
// makes request number n on a stub and returns its reader. One completion queue, one thread: the
// load generator must leave the cores to what it measures.
template <typename Stub, typename Response>
class ClosedLoop {
 public:
  using Reader = std::unique_ptr<grpc::ClientAsyncResponseReader<Response>>;
  using Starter =
      std::function<Reader(Stub&, grpc::ClientContext&, grpc::CompletionQueue&, uint64_t n)>;

  ClosedLoop(std::vector<std::unique_ptr<Stub>> stubs, Starter start)
      : stubs_(std::move(stubs)), start_(std::move(start)) {}

  LoadResult Run(const LoadOptions& options) {
    Tally tally(options);
    grpc::CompletionQueue queue;
    for (int i = 0; i < options.in_flight; ++i) {
      Send(queue);
    }
    int outstanding = options.in_flight;
    void* tag = nullptr;
    bool ok = false;
    while (outstanding > 0 && queue.Next(&tag, &ok)) {
      std::unique_ptr<Call> call(static_cast<Call*>(tag));
      if (tally.Add(call->sent, call->status.ok())) {
        Send(queue);
      } else {
        --outstanding;
      }
    }
    queue.Shutdown();
    while (queue.Next(&tag, &ok)) {
    }
    return tally.Summarize();
  }

 private:
  struct Call {
    grpc::ClientContext context;
    Response response;
    grpc::Status status;
    Reader reader;
    std::chrono::steady_clock::time_point sent;
  };

  void Send(grpc::CompletionQueue& queue) {
    auto* call = new Call;  // owned by the queue until Next gives it back
    const uint64_t n = next_++;
    call->sent = std::chrono::steady_clock::now();
    call->reader = start_(*stubs_[n % stubs_.size()], call->context, queue, n);
    call->reader->Finish(&call->response, &call->status, call);
  }

  std::vector<std::unique_ptr<Stub>> stubs_;
  Starter start_;
  uint64_t next_ = 0;
};

// Where requests go, and what is spoken there.
struct Address {
  std::string endpoint;
  std::shared_ptr<grpc::ChannelCredentials> credentials = grpc::InsecureChannelCredentials();
};

// Separate connections to one address.
std::vector<std::shared_ptr<grpc::Channel>> MakeChannels(const Address& address, int count);

// A closed loop of the unary calls of `Service` that `start` makes.
template <typename Service, typename Response>
LoadResult RunCalls(const Address& address, const LoadOptions& options,
                    typename ClosedLoop<typename Service::Stub, Response>::Starter start) {
  std::vector<std::unique_ptr<typename Service::Stub>> stubs;
  for (const auto& channel : MakeChannels(address, options.channels)) {
    stubs.push_back(Service::NewStub(channel));
  }
  return ClosedLoop<typename Service::Stub, Response>(std::move(stubs), std::move(start))
      .Run(options);
}

// The load of most figures: EntryService.Put.
LoadResult RunPuts(const Address& leader, const LoadOptions& options);

}  // namespace kvorum::bench
