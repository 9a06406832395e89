#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/controller_client.h"
#include "client/metadata_cache.h"
#include "client/metadata_watcher.h"

namespace kvorum::client {

// Returns the CRC-32 of `key` modulo `partition_count`, as the routers of all languages do.
int32_t PartitionFor(std::string_view key, int32_t partition_count);

// Maps keys to the nodes that serve them, from a copy of one topic's metadata. The copy can be
// behind, so a node must check that it owns the partition, and its clients must retry. Thread-safe.
class Router {
 public:
  // Waits for the first copy. The topic need not exist yet.
  static Result<std::unique_ptr<Router>> Open(
      ControllerClient& client, const std::string& topic,
      std::chrono::milliseconds timeout = std::chrono::seconds(10));

  // Returns nullopt if the topic does not exist.
  std::optional<int32_t> PartitionFor(std::string_view key) const;
  // Returns host:port, or nullopt if the key's partition has no leader.
  std::optional<std::string> AddressFor(std::string_view key) const;

 private:
  Router(ControllerClient& client, const std::string& topic);

  std::optional<int32_t> PartitionIn(const MetadataSnapshot& snapshot, std::string_view key) const;

  const std::string topic_;
  MetadataCache cache_;
  MetadataWatcher watcher_;
};

}  // namespace kvorum::client
