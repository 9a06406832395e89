#include "client/endpoints.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "client/common/text/address_text.h"
#include "client/cpp/src/failure.h"
#include "client/cpp/src/member_finder.h"

namespace kvorum::client {
namespace {

constexpr int kDefaultPort = 7400;

CallError BadEndpoint(std::string_view item) {
  return LocalError(
      grpc::StatusCode::INVALID_ARGUMENT,
      fmt::format("endpoint \"{}\" is not host:port with a port of 1 to 65535", std::string(item)));
}

bool IsPort(std::string_view text) {
  int port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  return error == std::errc() && end == text.data() + text.size() && port >= 1 && port <= 65535;
}

// "host", "host:port", "[v6]" or "[v6]:port" with the port filled in; empty: malformed.
std::string Normalize(std::string_view item) {
  const auto [host, port, has_brackets] = SplitHostPort(item);
  const bool is_text = std::all_of(item.begin(), item.end(), [](char c) {
    return static_cast<unsigned char>(c) > ' ' && c != '/' && c != '\x7f';
  });
  const bool is_host = host.find_first_of(has_brackets ? "]" : "[]:") == std::string_view::npos;
  if (!is_text || !is_host || host.empty() || (port.has_value() && !IsPort(*port))) {
    return "";
  }
  return port.has_value() ? std::string(item)
                          : fmt::format("{}:{}", std::string(item), kDefaultPort);
}

// Also without the quotes and line ends that an env file leaves in a variable.
std::string_view Trim(std::string_view text) {
  constexpr std::string_view kAround = " \t\r\n\"'";
  const size_t first = text.find_first_not_of(kAround);
  if (first == std::string_view::npos) {
    return {};
  }
  return text.substr(first, text.find_last_not_of(kAround) - first + 1);
}

}  // namespace

Result<std::vector<std::string>> ParseEndpoints(std::string_view text) {
  std::vector<std::string> endpoints;
  while (!text.empty()) {
    const size_t comma = text.find(',');
    const std::string_view item = Trim(text.substr(0, comma));
    text = comma == std::string_view::npos ? std::string_view() : text.substr(comma + 1);
    if (item.empty()) {
      continue;
    }
    std::string endpoint = Normalize(item);
    if (endpoint.empty()) {
      return BadEndpoint(item);
    }
    if (std::find(endpoints.begin(), endpoints.end(), endpoint) == endpoints.end()) {
      endpoints.push_back(std::move(endpoint));
    }
  }
  if (endpoints.empty() || endpoints.size() > kMaxEndpoints) {
    return LocalError(grpc::StatusCode::INVALID_ARGUMENT,
                      fmt::format("{} endpoints given; name 1 to {} as host:port,host:port",
                                  endpoints.size(), kMaxEndpoints));
  }
  return endpoints;
}

Endpoints::Endpoints(std::vector<std::string> configured, std::optional<TlsOptions> tls,
                     MemberDiscovery discovery)
    : configured_(std::move(configured)),
      channels_(std::move(tls)),
      served_(std::make_unique<ServedMethods>()),
      members_(discovery == MemberDiscovery::kOn ? std::make_unique<MemberFinder>(*this)
                                                 : nullptr) {}

Endpoints::~Endpoints() = default;

std::vector<std::string> Endpoints::Candidates() const {
  return members_ == nullptr ? configured_ : members_->Candidates();
}

bool Endpoints::HasOneAddress() const {
  return configured_.size() == 1 && (members_ == nullptr || !members_->HasLearned());
}

std::string Endpoints::Preferred() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (!leader_.empty()) {
    return leader_;
  }
  const std::vector<std::string> all = Candidates();
  return all.empty() ? std::string() : all[turn_ % all.size()];
}

std::string Endpoints::Next() {
  const std::lock_guard<std::mutex> lock(mutex_);
  return configured_.empty() ? std::string() : configured_[turn_++ % configured_.size()];
}

void Endpoints::FollowLeader(const std::string& endpoint) {
  const std::lock_guard<std::mutex> lock(mutex_);
  leader_ = endpoint;
}

bool Endpoints::IsOutOfReach(const std::string& endpoint) const {
  return endpoint.empty() ||
         (channels_.IsFailing(endpoint) && std::ranges::count(Candidates(), endpoint) == 0);
}

void Endpoints::ConfirmLeader(const std::string& endpoint) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    leader_ = endpoint;
    if (confirmed_leader_ == endpoint) {
      return;
    }
    confirmed_leader_ = endpoint;
    ++confirmation_count_;
  }
  leader_found_.notify_all();
}

void Endpoints::Pause(TimePoint time) {
  std::unique_lock<std::mutex> lock(mutex_);
  const uint64_t before = confirmation_count_;
  leader_found_.wait_until(lock, time, [&] { return confirmation_count_ != before; });
}

void Endpoints::Avoid(const std::string& endpoint) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (leader_ == endpoint) {
    leader_.clear();
  }
  if (confirmed_leader_ == endpoint) {
    confirmed_leader_.clear();
  }
  if (const auto all = Candidates(); !all.empty() && all[turn_ % all.size()] == endpoint) {
    ++turn_;
  }
}

void Endpoints::OnAnswer(const std::string& endpoint, int32_t node_id) {
  channels_.OnAnswer(endpoint);
  if (members_ != nullptr && node_id >= 0) {
    members_->RefreshIfDue();
  }
  const std::lock_guard<std::mutex> lock(mutex_);
  if (nodes_.size() >= 2 * kMaxEndpoints && !nodes_.contains(endpoint)) {
    nodes_.clear();  // hints named them; who matters is met again
  }
  const auto [node, is_new] = nodes_.emplace(endpoint, node_id);
  if (!is_new && node_id >= 0) {
    node->second = node_id;
  }
}

std::string Endpoints::Locate(int32_t node_id, const std::string& advertised) const {
  if (node_id < 0) {
    return advertised;
  }
  const std::lock_guard<std::mutex> lock(mutex_);
  const auto answered_there = [&](const std::string& endpoint) {
    const auto node = nodes_.find(endpoint);
    return node != nodes_.end() && node->second == node_id;
  };
  const auto may_be_there = [&](const std::string& endpoint) {
    return !nodes_.contains(endpoint) && !channels_.IsFailing(endpoint);
  };
  const auto found = std::find_if(configured_.begin(), configured_.end(), answered_there);
  if (found != configured_.end()) {
    return *found;
  }
  const bool is_configured =
      std::find(configured_.begin(), configured_.end(), advertised) != configured_.end();
  if (answered_there(advertised) || (is_configured && !nodes_.contains(advertised))) {
    return advertised;
  }
  const auto next = std::find_if(configured_.begin(), configured_.end(), may_be_there);
  if (next != configured_.end()) {
    return *next;
  }
  const auto other = nodes_.find(advertised);
  return other != nodes_.end() && other->second >= 0 ? std::string() : advertised;
}

std::shared_ptr<grpc::Channel> Endpoints::Connect(const std::string& endpoint, TimePoint deadline) {
  std::shared_ptr<grpc::Channel> channel = channels_.Connect(endpoint, deadline);
  if (channel == nullptr) {
    const std::lock_guard<std::mutex> lock(mutex_);
    nodes_.erase(endpoint);  // another may take its place
  }
  return channel;
}

std::shared_ptr<grpc::Channel> Endpoints::ConnectInTurn(const std::string& endpoint,
                                                        TimePoint deadline) {
  TimePoint slice_end = TimePoint::Steady::now();
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    slice_end += connect_slice_;
  }
  // Others still name a leader that has just died; its successor is there before it is back.
  if (configured_.size() > 1 && channels_.HasJustFailed(endpoint)) {
    deadline = TimePoint::Steady::now();
  }
  std::shared_ptr<grpc::Channel> channel = Connect(endpoint, std::min(deadline, slice_end));
  const std::lock_guard<std::mutex> lock(mutex_);
  if (channel != nullptr) {
    connect_slice_ = kConnectSlice;
    failures_in_turn_ = 0;
    was_cut_short_ = false;
    return channel;
  }
  was_cut_short_ = was_cut_short_ || TimePoint::Steady::now() >= slice_end;
  if (++failures_in_turn_ >= configured_.size()) {
    failures_in_turn_ = 0;
    if (std::exchange(was_cut_short_, false)) {
      connect_slice_ = std::min(connect_slice_ * 2, kMaxConnectSlice);
    }
  }
  return channel;
}

CallError Endpoints::NotConnected(const std::string& endpoint) const {
  CallError error = LocalError(grpc::StatusCode::UNAVAILABLE, channels_.DescribeFailure(endpoint));
  error.retry = RetryAdvice::kOtherNode;
  return error;
}

}  // namespace kvorum::client
