#include "client/router.h"

#include "client/common/text/address_text.h"

namespace kvorum::client {
namespace {

MetadataWatcherOptions RouterStreamOptions(const std::string& topic) {
  MetadataWatcherOptions options{.subscriber_id = "router"};
  for (const char* kind : {"broker", "topic", "partition"}) {
    options.filter.add_kinds(kind);
  }
  options.filter.add_topic_names(topic);
  return options;
}

}  // namespace

int32_t PartitionFor(std::string_view key, int32_t partition_count) {
  constexpr uint32_t kPolynomial = 0xEDB88320;  // IEEE 802.3, reflected
  uint32_t crc = UINT32_MAX;
  for (const char byte : key) {
    crc ^= static_cast<uint8_t>(byte);
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc >> 1) ^ ((crc & 1) * kPolynomial);
    }
  }
  return static_cast<int32_t>(~crc % static_cast<uint32_t>(partition_count));
}

Router::Router(ControllerClient& client, const std::string& topic)
    : topic_(topic), watcher_(client.endpoints(), RouterStreamOptions(topic), cache_) {}

Result<std::unique_ptr<Router>> Router::Open(ControllerClient& client, const std::string& topic,
                                             std::chrono::milliseconds timeout) {
  const auto cluster = client.DescribeCluster({}, {.timeout = timeout});
  if (!cluster.ok()) {
    return cluster.error();
  }
  std::unique_ptr<Router> router(new Router(client, topic));
  router->watcher_.Start();
  if (!router->cache_.AwaitPosition(cluster->header().applied(), timeout)) {
    return LocalError(grpc::StatusCode::UNAVAILABLE,
                      "the router received no metadata: " + router->watcher_.status().last_error);
  }
  return router;
}

std::optional<int32_t> Router::PartitionIn(const MetadataSnapshot& snapshot,
                                           std::string_view key) const {
  const auto topic = snapshot.topics.find(topic_);
  if (topic == snapshot.topics.end()) {
    return std::nullopt;
  }
  return client::PartitionFor(key, static_cast<int32_t>(topic->second->partitions.size()));
}

std::optional<int32_t> Router::PartitionFor(std::string_view key) const {
  return PartitionIn(*cache_.Snapshot(), key);
}

std::optional<std::string> Router::AddressFor(std::string_view key) const {
  const std::shared_ptr<const MetadataSnapshot> snapshot = cache_.Snapshot();
  const std::optional<int32_t> index = PartitionIn(*snapshot, key);
  const auto leader = snapshot->brokers.find(
      index.has_value() ? snapshot->topics.at(topic_)->partitions.at(*index).leader : -1);
  if (leader == snapshot->brokers.end()) {
    return std::nullopt;
  }
  const v1::Endpoint& endpoint = leader->second.endpoints.front();
  return JoinHostPort(endpoint.host(), static_cast<uint16_t>(endpoint.port()));
}

}  // namespace kvorum::client
