#include "server/shards/parking_records.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string>
#include <string_view>
#include <utility>

#include "server/commands/claims/parking.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/configs/config_keys.h"

namespace kvorum::shards {
namespace {

template <typename Items>
v1::MetadataRecord RecordOfList(const Topic& topic, const char* name, const Items& items) {
  const auto set_key = [&](auto& config) {
    config.set_resource_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
    config.set_resource_name(*topic.name);
    config.set_name(name);
  };
  v1::MetadataRecord record;
  if (items.empty()) {
    set_key(*record.mutable_remove_config());
  } else {
    set_key(*record.mutable_config());
    record.mutable_config()->set_value(fmt::format("{}", fmt::join(items, ",")));
  }
  return record;
}

}  // namespace

std::vector<v1::MetadataRecord> UpdateParking(const MetadataImage& image, const Topic& topic,
                                              const HeldBackPartitions& held_back,
                                              const std::set<int32_t>& kept) {
  // A partition that these configs cannot take is still held back, but only by this leader.
  constexpr size_t kMaxParked = kMaxConfigValueBytes / sizeof("9999");
  const std::set<int32_t> parked_before = ParkedPartitions(image, topic);
  const std::set<int32_t> own_before = ParkedByController(image, topic);
  std::set<int32_t> parked = parked_before;
  std::erase_if(parked,
                [&](int32_t index) { return own_before.contains(index) && !kept.contains(index); });
  std::set<int32_t> own;
  for (const auto& [index, state] : held_back) {
    if (state == v1::PartitionOwner::STATE_PARKED && parked.size() < kMaxParked &&
        parked.insert(index).second) {
      own.insert(index);
    }
  }
  std::vector<v1::MetadataRecord> records;
  if (parked != parked_before) {
    records.push_back(RecordOfList(topic, kParkedPartitions, parked));
  }
  if (own != own_before) {
    records.push_back(RecordOfList(topic, kParkedByController, own));
  }
  return records;
}

std::map<int32_t, int> StoredSuspects(const MetadataImage& image, const Topic& topic) {
  std::map<int32_t, int> suspects;
  const std::string* list =
      image.configs().Find({v1::CONFIG_RESOURCE_TYPE_TOPIC, *topic.name, kSuspectPartitions});
  if (list == nullptr) {
    return suspects;
  }
  for (const std::string_view item : SplitConfigList(*list)) {
    const size_t colon = item.find(':');
    const std::set<int32_t> index = ParsePartitionIndexes(item.substr(0, colon));
    const std::set<int32_t> count = ParsePartitionIndexes(item.substr(colon + 1));
    if (colon != std::string_view::npos && !index.empty() && !count.empty() &&
        *index.begin() < topic.partition_count()) {
      suspects[*index.begin()] = *count.begin();
    }
  }
  return suspects;
}

std::optional<v1::MetadataRecord> UpdateSuspects(const MetadataImage& image, const Topic& topic,
                                                 const std::map<int32_t, int>& suspects) {
  constexpr size_t kMaxSuspects = kMaxConfigValueBytes / sizeof("9999:6");
  std::vector<std::string> items;
  for (auto next = suspects.begin(); next != suspects.end() && items.size() < kMaxSuspects;
       ++next) {
    items.push_back(fmt::format("{}:{}", next->first, next->second));
  }
  v1::MetadataRecord record = RecordOfList(topic, kSuspectPartitions, items);
  const std::string* stored =
      image.configs().Find({v1::CONFIG_RESOURCE_TYPE_TOPIC, *topic.name, kSuspectPartitions});
  const bool is_current =
      stored == nullptr ? items.empty() : !items.empty() && *stored == record.config().value();
  return is_current ? std::nullopt : std::optional(std::move(record));
}

}  // namespace kvorum::shards
