#include "tests/bench/load.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/synchronization/mutex.h"
#include "kvorum/v1/entry.grpc.pb.h"

namespace kvorum::bench {

bool Tally::Add(Clock::time_point sent, bool is_ok) {
  const Clock::time_point now = Clock::now();
  ++result_.answers;
  if (!is_ok) {
    ++result_.errors;
  } else if (now >= begin_ && now < end_) {
    latencies_us_.push_back(static_cast<uint32_t>(
        std::chrono::duration_cast<std::chrono::microseconds>(now - sent).count()));
  }
  return now < end_;
}

LoadResult Tally::Summarize() {
  const size_t count = latencies_us_.size();
  if (count == 0) {
    return result_;
  }
  std::sort(latencies_us_.begin(), latencies_us_.end());
  result_.per_second =
      static_cast<double>(count) / std::chrono::duration<double>(end_ - begin_).count();
  result_.p50_ms = latencies_us_[count / 2] / 1000.0;
  result_.p99_ms = latencies_us_[count * 99 / 100] / 1000.0;
  result_.p999_ms = latencies_us_[count * 999 / 1000] / 1000.0;
  result_.max_ms = latencies_us_.back() / 1000.0;
  return result_;
}

std::string KeyOf(uint64_t n) { return fmt::format("bench/{:08}", n * 7919 % kKeys); }

const std::string& Value() {
  static const std::string value(256, 'v');
  return value;
}

double Percentile(std::vector<double> values, size_t percent) {
  if (values.empty()) {
    return 0;
  }
  const auto at = values.begin() + static_cast<std::ptrdiff_t>(values.size() * percent / 100);
  std::nth_element(values.begin(), at, values.end());
  return *at;
}

double Median(std::vector<double> values) { return Percentile(std::move(values), 50); }

LoadResult RunPuts(const Address& leader, const LoadOptions& options) {
  return RunCalls<v1::EntryService, v1::PutEntryResponse>(
      leader, options, [](auto& stub, auto& context, auto& queue, uint64_t n) {
        v1::PutEntryRequest request;
        request.set_key(KeyOf(n));
        request.set_value(Value());
        return stub.AsyncPut(&context, request, &queue);
      });
}

std::vector<std::shared_ptr<grpc::Channel>> MakeChannels(const Address& address, int count) {
  // What the load costs is taken from what is measured: nothing that it can do without.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  std::vector<std::shared_ptr<grpc::Channel>> channels;
  for (int i = 0; i < count; ++i) {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
    arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
    channels.push_back(grpc::CreateCustomChannel(address.endpoint, address.credentials, arguments));
  }
  return channels;
}

}  // namespace kvorum::bench
