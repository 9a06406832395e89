#include "client/channels.h"

#include <arpa/inet.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/version_info.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "client/common/text/address_text.h"

namespace kvorum::client {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using Steady = TimePoint::Steady;

constexpr int kInitialReconnectBackoffMs = 20;
constexpr int kMaxReconnectBackoffMs = 200;
// In gRPC this is the least time a connection attempt gets, not a pause between attempts
// (grpc doc/connection-backoff.md, MIN_CONNECT_TIMEOUT): it has to cover some slow round trips.
constexpr int kMinConnectTimeoutMs = 1000;
constexpr int kKeepaliveTimeMs = 20'000;
constexpr int kKeepaliveTimeoutMs = 5'000;
constexpr int kMinTimeBetweenResolutionsMs = 1000;
// A channel that is known to be failing gets this long to connect.
constexpr milliseconds kFailingSlice{30};
// gRPC's resolver backs off up to two minutes for a name that does not resolve, and its pauses
// follow the wall clock. A fresh channel starts afresh, which matters where names appear with the
// machines (containers).
constexpr milliseconds kReplaceFailingChannelAfter{2000};
// A channel makes no progress while no thread waits on it, and then first reports its old attempt.
// The endpoint may have recovered since.
constexpr milliseconds kForgetFailureAfter{kMaxReconnectBackoffMs};
// The head start of a direct connection over a proxied one.
constexpr milliseconds kHeadStart{100};
constexpr microseconds kFirstLook{100};
constexpr microseconds kLongestLook{4000};

// Returns true if `endpoint` is on this machine, where a proxy cannot reach it.
bool IsLoopback(std::string_view endpoint) {
  std::string host = absl::AsciiStrToLower(std::string(SplitHostPort(endpoint).host));
  in6_addr v6{};
  if (inet_pton(AF_INET6, host.c_str(), &v6) == 1) {
    const bool is_mapped = IN6_IS_ADDR_V4MAPPED(&v6) && v6.s6_addr[12] == 127;
    return IN6_IS_ADDR_LOOPBACK(&v6) || IN6_IS_ADDR_UNSPECIFIED(&v6) || is_mapped;
  }
  if (host.find_first_not_of("0123456789.") == std::string::npos) {
    return host.starts_with("127.") || host == "0.0.0.0";
  }
  if (host.ends_with('.')) {
    host.pop_back();
  }
  return host == "localhost" || host.ends_with(".localhost");  // RFC 6761
}

// Checks the proxy variables in gRPC's order. The first one that is set applies, even if empty.
bool HasProxy() {
  for (const char* name : {"grpc_proxy", "https_proxy", "http_proxy"}) {
    if (const char* value = std::getenv(name); value != nullptr) {
      return *value != '\0';
    }
  }
  return false;
}

// Drives gRPC's I/O, which progresses only while a thread waits on a completion queue. It polls
// instead of blocking, because gRPC 1.51 uses the wall clock for timed waits, including those for a
// channel's state.
class IoTurns {
 public:
  ~IoTurns() {
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }

  void Take() {
    void* tag = nullptr;
    bool ok = false;
    queue_.AsyncNext(&tag, &ok, gpr_time_0(GPR_CLOCK_MONOTONIC));
  }

 private:
  grpc::CompletionQueue queue_;
};

// A channel that a caller is waiting for.
class Dial {
 public:
  explicit Dial(std::shared_ptr<grpc::Channel> channel)
      : channel_(std::move(channel)), was_failing_(IsFailing(channel_->GetState(false))) {}

  const std::shared_ptr<grpc::Channel>& channel() const { return channel_; }
  bool was_failing() const { return was_failing_; }
  // Returns true if a connection attempt has failed during this wait.
  bool has_failed() const { return has_failed_; }

  bool IsReady() {
    const grpc_connectivity_state state = channel_->GetState(/*try_to_connect=*/true);
    has_tried_ = has_tried_ || !was_failing_ || !IsFailing(state);
    has_failed_ = has_failed_ || (has_tried_ && IsFailing(state));
    return state == GRPC_CHANNEL_READY;
  }

 private:
  static bool IsFailing(grpc_connectivity_state state) {
    return state == GRPC_CHANNEL_TRANSIENT_FAILURE || state == GRPC_CHANNEL_SHUTDOWN;
  }

  const std::shared_ptr<grpc::Channel> channel_;
  const bool was_failing_;
  bool has_tried_ = false;
  bool has_failed_ = false;
};

}  // namespace

std::shared_ptr<grpc::Channel> Channels::Connect(const std::string& endpoint, TimePoint deadline) {
  if (std::shared_ptr<grpc::Channel> channel = FindConnected(endpoint)) {
    return channel;
  }
  const std::shared_ptr<grpc::ChannelCredentials> credentials = security_.Refresh();
  if (credentials == nullptr) {
    return nullptr;
  }
  const TimePoint start = Steady::now();
  const bool may_use_proxy = HasProxy() && !IsLoopback(endpoint);
  Dial direct(GetDirect(endpoint, credentials));
  std::optional<Dial> proxied;
  if (direct.was_failing() && may_use_proxy) {
    proxied.emplace(GetProxied(endpoint, credentials));
  }
  if (direct.was_failing() && (!proxied.has_value() || proxied->was_failing())) {
    deadline = std::min<TimePoint>(deadline, start + kFailingSlice);
  }
  IoTurns turns;
  for (microseconds pause = kFirstLook;; pause = std::min(kLongestLook, pause * 2)) {
    if (direct.IsReady()) {
      return OnConnected(endpoint, direct.channel());
    }
    const TimePoint now = Steady::now();
    const bool is_late = direct.has_failed() || now >= start + kHeadStart;
    if (may_use_proxy && is_late && !proxied.has_value()) {
      proxied.emplace(GetProxied(endpoint, credentials));
    }
    if (proxied.has_value() && proxied->IsReady()) {
      return OnConnected(endpoint, proxied->channel());
    }
    const bool has_failed =
        direct.has_failed() && (!may_use_proxy || (proxied.has_value() && proxied->has_failed()));
    if (has_failed || now >= deadline) {
      OnConnectFailed(endpoint);
      return nullptr;
    }
    turns.Take();
    Pause(pause);
  }
}

void Channels::Pause(microseconds time) {
  std::unique_lock<std::mutex> lock(mutex_);
  connected_.wait_for(lock, time);
}

std::shared_ptr<grpc::Channel> Channels::FindConnected(const std::string& endpoint) {
  const std::lock_guard<std::mutex> lock(mutex_);
  const auto found = lines_.find(endpoint);
  if (found == lines_.end() || found->second.is_failing) {
    return nullptr;
  }
  found->second.last_used = Steady::now();
  for (const auto& channel : {found->second.direct, found->second.proxied}) {
    if (channel != nullptr && channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY) {
      return channel;
    }
  }
  return nullptr;
}

Channels::Line& Channels::GetLine(const std::string& endpoint) {
  if (!lines_.contains(endpoint) && lines_.size() >= kMaxEndpoints) {
    lines_.erase(std::min_element(lines_.begin(), lines_.end(), [](const auto& a, const auto& b) {
      return a.second.last_used < b.second.last_used;
    }));
  }
  Line& line = lines_[endpoint];
  line.last_used = Steady::now();
  return line;
}

std::shared_ptr<grpc::Channel> Channels::MakeChannel(
    const std::string& endpoint, const std::shared_ptr<grpc::ChannelCredentials>& credentials,
    bool by_proxy) const {
  grpc::ChannelArguments args;
  args.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kInitialReconnectBackoffMs);
  args.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, kMinConnectTimeoutMs);
  args.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kMaxReconnectBackoffMs);
  args.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveTimeMs);
  args.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kKeepaliveTimeoutMs);
  // gRPC 1.83 applies this timeout to keepalive pings instead. Its default is one minute.
  args.SetInt("grpc.http2.ping_timeout_ms", kKeepaliveTimeoutMs);
  // A subscriber only listens; with the default of two, gRPC stops pinging for it.
  args.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
#if GRPC_CPP_VERSION_MAJOR > 1 || GRPC_CPP_VERSION_MINOR >= 83
  // A fixed window replaces the pings that measure the bandwidth. It is large, for snapshots over
  // long links. gRPC 1.51 needs the pings, because without them it keeps the connection's window at
  // 64 KiB (https://github.com/grpc/grpc/pull/39585).
  args.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  args.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, 16 << 20);
#endif
  args.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kMinTimeBetweenResolutionsMs);
  args.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, by_proxy ? 1 : 0);
  // Otherwise a replacement channel would share the connection of the old one.
  args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  args.SetMaxReceiveMessageSize(kMaxReceiveMessageBytes);
  security_.Configure(args);
  return security_.CreateChannel(endpoint, credentials, args);
}

std::shared_ptr<grpc::Channel> Channels::GetDirect(
    const std::string& endpoint, const std::shared_ptr<grpc::ChannelCredentials>& credentials) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (const auto found = lines_.find(endpoint); found != lines_.end()) {
    Line& line = found->second;
    const bool is_over = line.is_failing && Steady::now() - line.last_used >= kForgetFailureAfter;
    if (is_over || line.credentials != credentials) {
      line.direct.reset();
      line.proxied.reset();
    }
  }
  Line& line = GetLine(endpoint);
  if (line.direct == nullptr) {
    line.direct = MakeChannel(endpoint, credentials, /*by_proxy=*/false);
    line.credentials = credentials;
  }
  return line.direct;
}

std::shared_ptr<grpc::Channel> Channels::GetProxied(
    const std::string& endpoint, const std::shared_ptr<grpc::ChannelCredentials>& credentials) {
  const std::lock_guard<std::mutex> lock(mutex_);
  Line& line = GetLine(endpoint);
  if (line.proxied == nullptr) {
    line.proxied = MakeChannel(endpoint, credentials, /*by_proxy=*/true);
    line.credentials = credentials;
  }
  return line.proxied;
}

std::shared_ptr<grpc::Channel> Channels::OnConnected(
    const std::string& endpoint, const std::shared_ptr<grpc::Channel>& channel) {
  const std::lock_guard<std::mutex> lock(mutex_);
  Line& line = GetLine(endpoint);
  (channel == line.proxied ? line.direct : line.proxied).reset();  // it is not needed
  line.is_failing = false;
  line.last_answer = line.last_used;
  connected_.notify_all();  // other threads may wait for this connection
  return channel;
}

void Channels::OnConnectFailed(const std::string& endpoint) {
  const std::lock_guard<std::mutex> lock(mutex_);
  Line& line = GetLine(endpoint);
  if (!std::exchange(line.is_failing, true)) {
    line.failing_since = line.last_used;
  } else if (line.last_used - line.failing_since >= kReplaceFailingChannelAfter) {
    line.direct.reset();
    line.proxied.reset();
    line.failing_since = line.last_used;
  }
}

void Channels::OnAnswer(const std::string& endpoint) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (const auto line = lines_.find(endpoint); line != lines_.end()) {
    line->second.last_answer = Steady::now();
  }
}

void Channels::OnSilence(const std::shared_ptr<grpc::Channel>& channel, TimePoint time) {
  const std::lock_guard<std::mutex> lock(mutex_);
  std::erase_if(lines_, [&](const auto& item) {
    const Line& line = item.second;
    const bool is_silent = line.last_answer != TimePoint() && line.last_answer < time;
    return line.direct == channel || line.proxied == channel || is_silent;
  });
}

void Channels::Renew(const std::string& endpoint) {
  const std::lock_guard<std::mutex> lock(mutex_);
  lines_.erase(endpoint);
}

void Channels::OnElected(const std::string& endpoint, int32_t epoch) {
  const std::lock_guard<std::mutex> lock(mutex_);
  const auto found = lines_.find(endpoint);
  if (found != lines_.end() && found->second.is_failing && found->second.elected_epoch < epoch) {
    Line& line = found->second;
    line.elected_epoch = epoch;
    line.direct.reset();
    line.proxied.reset();
  }
}

bool Channels::HasJustFailed(const std::string& endpoint) const {
  constexpr milliseconds kMoment{100};
  const std::lock_guard<std::mutex> lock(mutex_);
  const auto line = lines_.find(endpoint);
  return line != lines_.end() && line->second.is_failing && line->second.direct != nullptr &&
         line->second.last_answer != TimePoint() &&
         Steady::now() < line->second.failing_since + kMoment;
}

bool Channels::IsFailing(const std::string& endpoint) const {
  const std::lock_guard<std::mutex> lock(mutex_);
  const auto line = lines_.find(endpoint);
  return line != lines_.end() && line->second.is_failing;
}

}  // namespace kvorum::client
