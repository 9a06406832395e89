#include "server/commands/claims/parking.h"

#include <charconv>
#include <string>

#include "server/metadata/configs/config_keys.h"

namespace kvorum {
namespace {

std::set<int32_t> IndexesInConfig(const MetadataImage& image, const Topic& topic,
                                  const char* name) {
  const std::string* list =
      image.configs().Find({v1::CONFIG_RESOURCE_TYPE_TOPIC, *topic.name, name});
  return list == nullptr ? std::set<int32_t>() : ParsePartitionIndexes(*list);
}

}  // namespace

std::set<int32_t> ParsePartitionIndexes(std::string_view list) {
  std::set<int32_t> indexes;
  for (const std::string_view item : SplitConfigList(list)) {
    int32_t index = -1;
    const char* end = item.data() + item.size();
    if (std::from_chars(item.data(), end, index).ptr == end && index >= 0) {
      indexes.insert(index);
    }
  }
  return indexes;
}

std::set<int32_t> ParkedPartitions(const MetadataImage& image, const Topic& topic) {
  return IndexesInConfig(image, topic, kParkedPartitions);
}

std::set<int32_t> ParkedByController(const MetadataImage& image, const Topic& topic) {
  return IndexesInConfig(image, topic, kParkedByController);
}

}  // namespace kvorum
