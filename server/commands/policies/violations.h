#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "server/metadata/metadata_image.h"

namespace kvorum {

// The configs of an image, with changes that are not in it yet. It borrows its argument.
class ConfigOverlay {
 public:
  explicit ConfigOverlay(const MetadataImage& image) : image_(image) {}
  explicit ConfigOverlay(const ConfigOverlay* below) : image_(below->image_), below_(below) {}

  // Ignores the records that change no config.
  void Apply(const std::vector<v1::MetadataRecord>& records);
  // Returns null if the config is not set.
  const std::string* Find(const ConfigKey& key) const;
  // Returns the cluster-wide value of a broker config, which can be null, and then the values of
  // the brokers that override it.
  const std::vector<const std::string*>& DefaultsOf(std::string_view broker_key) const;

 private:
  using Key = std::tuple<v1::ConfigResourceType, std::string, std::string>;

  const MetadataImage& image_;
  const ConfigOverlay* const below_ = nullptr;
  std::map<Key, std::optional<std::string>, std::less<>> changes_;
  bool changes_defaults_ = false;
  mutable std::map<std::string_view, std::vector<const std::string*>> defaults_;  // a cache
};

// The properties of an existing or planned topic that policies restrict.
struct TopicFacts {
  const Topic& topic;  // only its name and its own minimum ISR are read
  const ConfigOverlay& configs;
  int32_t partitions = 0;
  size_t fewest_replicas = 0;  // of the partitions in question, after their reassignments
  size_t most_replicas = 0;
};

struct Violation {
  std::string rule;   // identifies the rule within its policy, and the way in which it is broken
  double excess = 0;  // the distance from the bound
  std::string message;
};

// Returns the rules of `policy` that a selected topic breaks. `total` counts the partitions of all
// selected topics.
std::vector<Violation> FindViolations(const TopicPolicy& policy, const TopicFacts& facts,
                                      int64_t total);

// Returns the number of replicas that a partition has after its reassignment, if any.
inline size_t TargetReplicaCount(const Partition& partition) {
  return partition.replicas.size() - partition.removing.size();
}

}  // namespace kvorum
