#include "server/shards/parking_records.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "server/metadata/claims/parking.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/record_visit.h"

namespace kvorum::shards {
namespace {

v1::MetadataRecord RecordOfList(const Topic& topic, const char* name,
                                const std::set<int32_t>& indexes) {
  const auto set_key = [&](auto& config) {
    config.set_resource_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
    config.set_resource_name(*topic.name);
    config.set_name(name);
  };
  v1::MetadataRecord record;
  if (indexes.empty()) {
    set_key(*record.mutable_remove_config());
  } else {
    set_key(*record.mutable_config());
    record.mutable_config()->set_value(fmt::format("{}", fmt::join(indexes, ",")));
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

}  // namespace kvorum::shards
