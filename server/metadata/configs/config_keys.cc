#include "server/metadata/configs/config_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include "server/base/errors.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/configs/config_key_tables.h"

namespace kvorum {
namespace {

absl::Status Invalid(const ConfigKeyInfo& key, std::string_view value, std::string_view want) {
  return MakeError(ErrorReason::INVALID_CONFIG, fmt::format("config '{}' cannot be {}; use {}",
                                                            key.name, ShownText(value), want));
}

template <typename Number>
bool ParseAll(std::string_view text, Number& number) {
  const char* end = text.data() + text.size();
  const auto [next, error] = std::from_chars(text.data(), end, number);
  return error == std::errc() && next == end;
}

absl::Status ValidateWhole(const ConfigKeyInfo& key, std::string_view value) {
  const bool is_int = key.type == v1::CONFIG_TYPE_INT;
  const int64_t min = std::max<int64_t>(key.min, is_int ? INT32_MIN : INT64_MIN);
  const int64_t max = std::min<int64_t>(key.max, is_int ? INT32_MAX : INT64_MAX);
  int64_t number = 0;
  if (!ParseAll(value, number) || number < min || number > max) {
    return Invalid(key, value, fmt::format("a whole number from {} to {}", min, max));
  }
  return absl::OkStatus();
}

absl::Status ValidateDouble(const ConfigKeyInfo& key, std::string_view value) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const double min = key.min == INT64_MIN ? -kInfinity : static_cast<double>(key.min);
  const double max = key.max == INT64_MAX ? kInfinity : static_cast<double>(key.max);
  double number = 0;
  if (!ParseAll(value, number) || !std::isfinite(number) || number < min || number > max) {
    return Invalid(key, value, fmt::format("a number from {} to {}", min, max));
  }
  return absl::OkStatus();
}

bool IsAllowed(const ConfigKeyInfo& key, std::string_view item) {
  for (std::string_view rest = key.allowed; !rest.empty();) {
    const size_t end = std::min(rest.find('|'), rest.size());
    if (rest.substr(0, end) == item) {
      return true;
    }
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return key.allowed.empty();
}

absl::Status ValidateList(const ConfigKeyInfo& key, std::string_view value) {
  for (const std::string_view item : SplitConfigList(value)) {
    if ((item.empty() && key.form == nullptr) || !IsAllowed(key, item)) {
      return Invalid(key, value,
                     key.allowed.empty() ? "items that are not empty, separated by commas"
                                         : fmt::format("items of {}", key.allowed));
    }
  }
  return key.form == nullptr || value.empty() || key.form->is_met(SplitConfigList(value))
             ? absl::OkStatus()
             : Invalid(key, value, key.form->wanted);
}

}  // namespace

std::span<const ConfigKeyInfo> ConfigKeysOf(v1::ConfigResourceType type) {
  switch (type) {
    case v1::CONFIG_RESOURCE_TYPE_TOPIC:
      return TopicConfigKeys();
    case v1::CONFIG_RESOURCE_TYPE_BROKER:
      return BrokerConfigKeys();
    case v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS:
      return ClientMetricsConfigKeys();
    case v1::CONFIG_RESOURCE_TYPE_GROUP:
      return GroupConfigKeys();
    default:  // open enum: what the wire brings may be any number
      return {};
  }
}

const ConfigKeyInfo* FindInKeyTable(std::span<const ConfigKeyInfo> keys, std::string_view name) {
  const auto found =
      std::lower_bound(keys.begin(), keys.end(), name,
                       [](const ConfigKeyInfo& key, std::string_view n) { return key.name < n; });
  return found != keys.end() && found->name == name ? &*found : nullptr;
}

const ConfigKeyInfo* FindConfigKey(v1::ConfigResourceType type, std::string_view name) {
  if (const ConfigKeyInfo* key = FindInKeyTable(ConfigKeysOf(type), name)) {
    return key;
  }
  if (type == v1::CONFIG_RESOURCE_TYPE_TOPIC) {
    return FindInKeyTable(InternalTopicConfigKeys(), name);
  }
  return type == v1::CONFIG_RESOURCE_TYPE_GROUP ? FindInKeyTable(InternalGroupConfigKeys(), name)
                                                : nullptr;
}

bool IsSecret(v1::ConfigResourceType type, std::string_view name) {
  return type == v1::CONFIG_RESOURCE_TYPE_BROKER && !name.empty() &&
         FindConfigKey(type, name) == nullptr;
}

std::vector<std::string_view> SplitConfigList(std::string_view value) {
  std::vector<std::string_view> items;
  while (!value.empty()) {
    const size_t end = std::min(value.find(','), value.size());
    std::string_view item = value.substr(0, end);
    while (item.starts_with(' ')) {
      item.remove_prefix(1);
    }
    while (item.ends_with(' ')) {
      item.remove_suffix(1);
    }
    items.push_back(item);
    if (end + 1 == value.size()) {
      items.emplace_back();  // after a comma at the end
    }
    value.remove_prefix(std::min(end + 1, value.size()));
  }
  return items;
}

std::string_view TrimConfigText(std::string_view text) {
  const auto is_blank = [](char c) { return c > '\0' && c <= ' '; };
  while (!text.empty() && is_blank(text.front())) {
    text.remove_prefix(1);
  }
  while (!text.empty() && is_blank(text.back())) {
    text.remove_suffix(1);
  }
  return text;
}

std::string NormalConfigValue(const ConfigKeyInfo& key, std::string_view value) {
  if (key.type == v1::CONFIG_TYPE_LIST) {
    return std::string(value);
  }
  value = TrimConfigText(value);
  if (key.type == v1::CONFIG_TYPE_STRING) {
    return std::string(value);
  }
  if (value.size() > 1 && value[0] == '+' &&
      (value[1] == '.' || (value[1] >= '0' && value[1] <= '9'))) {
    value.remove_prefix(1);
  }
  std::string normal(value);
  if (key.type == v1::CONFIG_TYPE_BOOLEAN) {
    std::transform(normal.begin(), normal.end(), normal.begin(),
                   [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; });
  }
  return normal;
}

absl::Status ValidateConfigValue(const ConfigKeyInfo& key, std::string_view value) {
  if (value.size() > kMaxConfigValueBytes) {
    return MakeError(ErrorReason::INVALID_CONFIG,
                     fmt::format("the value of config '{}' is {} bytes long; the limit is {}",
                                 key.name, value.size(), kMaxConfigValueBytes));
  }
  if (!IsPrintableUtf8(value)) {
    return Invalid(key, value, "UTF-8 without control characters");
  }
  switch (key.type) {
    case v1::CONFIG_TYPE_BOOLEAN:
      return value == "true" || value == "false" ? absl::OkStatus()
                                                 : Invalid(key, value, "true or false");
    case v1::CONFIG_TYPE_INT:
    case v1::CONFIG_TYPE_LONG:
      return ValidateWhole(key, value);
    case v1::CONFIG_TYPE_DOUBLE:
      return ValidateDouble(key, value);
    case v1::CONFIG_TYPE_LIST:
      return ValidateList(key, value);
    default:  // strings; the generated enum has sentinels
      if (key.form != nullptr && !key.form->is_met({value})) {
        return Invalid(key, value, key.form->wanted);
      }
      return IsAllowed(key, value) ? absl::OkStatus()
                                   : Invalid(key, value, fmt::format("one of {}", key.allowed));
  }
}

}  // namespace kvorum
