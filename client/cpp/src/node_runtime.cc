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
  session.rack = options.rack;
  session.endpoints = {ParseNodeAddress(options.address).value_or(v1::Endpoint())};
  return session;
}

}  // namespace

NodeRuntime::NodeRuntime(ControllerClient& client, NodeOptions options,
                         BrokerSessionOptions session, MetadataCache::ChangeListener on_changes,
                         Ownership::OnFinished on_finished)
    : options_(std::move(options)),
      ownership_(options_, std::move(on_finished)),
      session_(client, WithNodeIdentity(std::move(session), options_),
               [this](int64_t epoch) { OnRegistered(epoch); }),
      listener_(cache_, session_, options_.on_metadata),
      watcher_(client.endpoints(), {.subscriber_id = fmt::format("node {}", options_.id)},
               listener_) {
  cache_.AddListener(std::move(on_changes));
}

std::optional<CallError> NodeRuntime::Start() {
  if (!ParseNodeAddress(options_.address).has_value()) {
    return LocalError(grpc::StatusCode::INVALID_ARGUMENT,
                      fmt::format("the node's address \"{}\" is not host:port", options_.address));
  }
  session_.Start();
  return std::nullopt;
}

void NodeRuntime::OnRegistered(int64_t epoch) {
  watcher_.SetBroker(options_.id, epoch);
  if (session_.status().registration_count == 1) {
    watcher_.Start();
  }
}

void NodeRuntime::Stop() {
  session_.Stop();
  watcher_.Stop();
  ownership_.Close();
}

void NodeRuntime::Fail(const std::string& error) {
  const std::scoped_lock lock(mutex_);
  error_ = error;
}

std::string NodeRuntime::error() const {
  const std::scoped_lock lock(mutex_);
  return error_.empty() ? session_.status().fatal_error + watcher_.status().fatal_error : error_;
}

bool NodeRuntime::IsAffectedBy(const MetadataChanges& changes) const {
  return changes.everything || changes.brokers.contains(options_.id) ||
         std::ranges::any_of(changes.topics, [this](const std::string& topic) {
           return options_.topics.empty() || options_.topics.contains(topic);
         });
}

}  // namespace kvorum::client
