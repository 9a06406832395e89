#include "server/commands/partitions/election_rules.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "server/metadata/kafka_features.h"

namespace kvorum {

ElectionRules ElectionRules::Of(const MetadataImage& image) {
  const bool is_kafka = image.kafka().is_enabled();
  return {.tracks_eligible = !is_kafka || image.features().LevelOf(kKafkaElrFeature) > 0,
          .marks_empty_replicas = is_kafka};
}

bool HasItsDirectory(const BrokersImage& brokers, const Partition& partition, BrokerId replica) {
  const Uuid directory = partition.DirectoryOf(replica);
  const Broker* broker = brokers.Find(replica);
  return directory.is_zero() || (broker != nullptr && broker->IsOnline(directory));
}

Uuid EmptyReplicaMark(const Uuid& directory) {
  // This prefix is part of the stored format. Its seventh byte rules out a random (version 4) UUID.
  constexpr std::string_view kPrefix = "emptylog";
  std::array<char, Uuid::kBytes> bytes{};
  std::copy_n(directory.bytes().begin(), bytes.size(), bytes.begin());
  std::copy(kPrefix.begin(), kPrefix.end(), bytes.begin());
  return *Uuid::FromBytes({bytes.data(), bytes.size()});
}

}  // namespace kvorum
