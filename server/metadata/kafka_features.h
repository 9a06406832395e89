#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "server/metadata/metadata_image.h"

namespace kvorum {

// Kafka's metadata.version, under another name because Kvorum has a feature of that name too.
inline constexpr char kKafkaVersionFeature[] = "kafka.metadata.version";
inline constexpr char kKafkaElrFeature[] = "eligible.leader.replicas.version";
// Always 1 and never stored: brokers read it from the control records of a snapshot.
inline constexpr char kKraftVersionFeature[] = "kraft.version";

// The log that brokers fetch. They would open their copy of it as the topic of this name.
inline constexpr std::string_view kKafkaMetadataTopic = "__cluster_metadata";

// The releases whose features a cluster can finalize, oldest first.
inline constexpr std::array<std::string_view, 5> kKafkaReleases = {"4.0", "4.1", "4.2", "4.3",
                                                                   "4.4"};

// The levels of Kafka's metadata.version that add cordoned log directories, and the request that
// unregisters a controller.
inline constexpr int32_t kKafkaCordonLevel = 30;
inline constexpr int32_t kKafkaUnregisterControllerLevel = 33;

// A feature of Kafka that the controllers support.
struct KafkaFeature {
  std::string_view name;  // as Kvorum stores it
  int32_t min_level;
  std::array<int32_t, kKafkaReleases.size()> level_by_release;

  constexpr int32_t max_level() const { return level_by_release.back(); }
};

// The first one is kKafkaVersionFeature.
inline constexpr auto kKafkaFeatures = std::to_array<KafkaFeature>({
    {kKafkaVersionFeature, 25, {25, 27, 29, 30, 33}},
    {kKafkaElrFeature, 0, {0, 1, 1, 1, 1}},
    {"group.version", 0, {1, 1, 1, 1, 1}},
    {"share.version", 0, {0, 0, 1, 1, 2}},
    {"streams.version", 0, {0, 0, 1, 1, 1}},
    {"transaction.version", 0, {2, 2, 2, 2, 2}},
});

// Returns null if the controllers do not support a Kafka feature of this name.
const KafkaFeature* FindKafkaFeature(std::string_view name);

// Returns true if this is a Kafka cluster whose metadata.version is `level` or higher.
bool HasKafkaLevel(const MetadataImage& image, int32_t level);

// Returns the oldest release that supports `level` of Kafka's metadata.version.
std::string_view KafkaReleaseOf(int32_t level);

// Converts a feature name from Kafka's spelling to ours.
std::string_view FromKafkaFeatureName(std::string_view name);
// Converts a feature name to Kafka's spelling. Returns nullopt for our own metadata.version.
std::optional<std::string_view> ToKafkaFeatureName(std::string_view name);

// Returns true if the broker has declared that it reads Kafka's metadata.
bool IsKafkaBroker(const Broker& broker);

}  // namespace kvorum
