#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include "kvorum/v1/config.pb.h"
#include "server/kafka/wire/config_messages.h"

// The enums that Kafka numbers or names differently.
namespace kvorum::kafka {

inline constexpr auto kResourceTypes = std::to_array<std::pair<v1::ConfigResourceType, int8_t>>({
    {v1::CONFIG_RESOURCE_TYPE_TOPIC, kTopicResource},
    {v1::CONFIG_RESOURCE_TYPE_BROKER, kBrokerResource},
    {v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS, kClientMetricsResource},
    {v1::CONFIG_RESOURCE_TYPE_GROUP, kGroupResource},
});

inline constexpr auto kConfigSources = std::to_array<std::pair<v1::ConfigSource, int8_t>>({
    {v1::CONFIG_SOURCE_TOPIC, 1},
    {v1::CONFIG_SOURCE_BROKER, 2},
    {v1::CONFIG_SOURCE_CLUSTER_DEFAULT, 3},
    {v1::CONFIG_SOURCE_STATIC_DEFAULT, 5},
    {v1::CONFIG_SOURCE_CLIENT_METRICS, 7},
    {v1::CONFIG_SOURCE_GROUP, 8},
});

inline constexpr auto kConfigTypes = std::to_array<std::pair<v1::ConfigType, int8_t>>({
    {v1::CONFIG_TYPE_BOOLEAN, 1},
    {v1::CONFIG_TYPE_STRING, 2},
    {v1::CONFIG_TYPE_INT, 3},
    {v1::CONFIG_TYPE_LONG, 5},
    {v1::CONFIG_TYPE_DOUBLE, 6},
    {v1::CONFIG_TYPE_LIST, 7},
});

inline constexpr auto kConfigOperations = std::to_array<std::pair<v1::ConfigOperation, int8_t>>({
    {v1::CONFIG_OPERATION_SET, 0},
    {v1::CONFIG_OPERATION_DELETE, 1},
    {v1::CONFIG_OPERATION_APPEND, 2},
    {v1::CONFIG_OPERATION_SUBTRACT, 3},
});

inline constexpr auto kQuotaEntityTypes =
    std::to_array<std::pair<v1::QuotaEntityType, std::string_view>>({
        {v1::QUOTA_ENTITY_TYPE_USER, "user"},
        {v1::QUOTA_ENTITY_TYPE_CLIENT_ID, "client-id"},
        {v1::QUOTA_ENTITY_TYPE_IP, "ip"},
    });

// Look a value up in a table of (ours, Kafka's). Both return zero or empty if it is missing.
template <typename Ours, typename Theirs, size_t kSize>
Theirs ToKafka(const std::array<std::pair<Ours, Theirs>, kSize>& table, Ours value) {
  for (const auto& [ours, theirs] : table) {
    if (ours == value) {
      return theirs;
    }
  }
  return {};
}
template <typename Ours, typename Theirs, size_t kSize>
Ours FromKafka(const std::array<std::pair<Ours, Theirs>, kSize>& table, const auto& value) {
  for (const auto& [ours, theirs] : table) {
    if (theirs == value) {
      return ours;
    }
  }
  return {};
}

}  // namespace kvorum::kafka
