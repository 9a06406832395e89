#include "client/cpp/src/node_runtime.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/common/text/address_text.h"

namespace kvorum::client {
namespace {

std::optional<v1::Endpoint> ParseNodeAddress(const std::string& address) {
  const Result<std::vector<std::string>> parsed = ParseEndpoints(address);
  if (!parsed.ok() || parsed->front() != address) {
    return std::nullopt;
  }
  v1::Endpoint endpoint;
  endpoint.set_name("SERVICE");
  endpoint.set_host(std::string(SplitHostPort(address).host));
  endpoint.set_port(static_cast<uint32_t>(std::stoul(address.substr(address.rfind(':') + 1))));
  return endpoint;
}

BrokerSessionOptions WithNodeIdentity(BrokerSessionOptions session, const NodeOptions& options) {
  session.broker_id = options.id;
  session.topics.assign(options.topics.begin(), options.topics.end());
  session.rack = options.rack;
  session.endpoints = {ParseNodeAddress(options.address).value_or(v1::Endpoint())};
  return session;
}

}  // namespace

NodeRuntime::NodeRuntime(ControllerClient& client, NodeOptions options, Kind kind)
    : options_(std::move(options)),
      kind_(std::move(kind)),
      witness_(kind_.lease.has_value() ? options_.witness : "", options_.on_warning),
      ownership_(options_, kind_.on_progress) {
  cache_.AddListener(kind_.on_changes);
  const BrokerSessionOptions identity = WithNodeIdentity(kind_.session, options_);
  membership_ = kind_.lease.has_value() && options_.id == -1
                    ? Membership::Ephemeral(client, identity, *kind_.lease, cache_, options_)
                    : Membership::Fixed(client, identity, cache_, options_);
}

std::optional<CallError> NodeRuntime::Start() {
  constexpr int kMaxConcurrency = 1024;
  if (!ParseNodeAddress(options_.address).has_value()) {
    return LocalError(grpc::StatusCode::INVALID_ARGUMENT,
                      fmt::format("the node's address \"{}\" is not host:port", options_.address));
  }
  if (options_.concurrency < 1 || options_.concurrency > kMaxConcurrency) {
    return LocalError(
        grpc::StatusCode::INVALID_ARGUMENT,
        fmt::format("concurrency is {}; use 1 to {}", options_.concurrency, kMaxConcurrency));
  }
  for (const auto timeout : {options_.prepare_timeout, options_.stop_timeout}) {
    if (timeout.count() <= 0 || timeout > std::chrono::years(1)) {
      return LocalError(grpc::StatusCode::INVALID_ARGUMENT,
                        "prepare_timeout and stop_timeout must be positive, and at most a year");
    }
  }
  if (options_.capacity != 0 && !(options_.capacity >= 0.001 && options_.capacity <= 1e6)) {
    return LocalError(
        grpc::StatusCode::INVALID_ARGUMENT,
        fmt::format("capacity is {}; use 0.001 to 1000000, or 0 for none", options_.capacity));
  }
  if (!WitnessLink::IsValidPath(options_.witness)) {
    return LocalError(grpc::StatusCode::INVALID_ARGUMENT,
                      "the witness's path must have at most 107 bytes, and no null character");
  }
  if (IsWildcardHost(SplitHostPort(options_.address).host) && options_.on_warning) {
    options_.on_warning(
        fmt::format("the node's address {} is a wildcard; give it one that its callers can reach",
                    options_.address));
  }
  ownership_.Start();
  membership_->Start();
  kind_.on_start();
  supervisor_ = std::thread([this] { Supervise(); });
  return std::nullopt;
}

void NodeRuntime::Supervise() {
  // A session and a watcher report their failures only through their status.
  constexpr std::chrono::milliseconds kCheckInterval{200};
  for (bool is_stopping = false; !is_stopping && error().empty();) {
    witness_.Maintain();
    std::unique_lock lock(mutex_);
    is_stopping = stopping_.wait_for(lock, kCheckInterval, [this] { return is_stopping_; });
  }
  kind_.hand_over();
  membership_->Stop();
  ownership_.Close();
  witness_.Close();  // last, because shards are in use until here
}

void NodeRuntime::Stop() {
  BeginStop("");
  if (supervisor_.joinable()) {
    supervisor_.join();
  }
}

void NodeRuntime::BeginStop(const std::string& error) {
  const std::scoped_lock lock(mutex_);
  error_ = error_.empty() ? error : error_;
  is_stopping_ = true;
  stopping_.notify_all();
}

std::string NodeRuntime::error() const {
  const std::scoped_lock lock(mutex_);
  return error_.empty() ? membership_->status().fatal_error : error_;
}

bool NodeRuntime::IsAffectedBy(const MetadataChanges& changes) const {
  return changes.everything || changes.brokers.contains(options_.id) ||
         std::ranges::any_of(changes.topics, [this](const std::string& topic) {
           return options_.topics.empty() || options_.topics.contains(topic);
         });
}

}  // namespace kvorum::client
