#include "server/metadata/claims/parking.h"

#include <charconv>
#include <string>

#include "server/metadata/configs/config_keys.h"

namespace kvorum {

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

std::set<int32_t> ParkedByOperator(const MetadataImage& image, const Topic& topic) {
  const std::string* list =
      image.configs().Find({v1::CONFIG_RESOURCE_TYPE_TOPIC, *topic.name, kParkedPartitions});
  return list == nullptr ? std::set<int32_t>() : ParsePartitionIndexes(*list);
}

}  // namespace kvorum
