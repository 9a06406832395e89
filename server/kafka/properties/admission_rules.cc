#include "server/kafka/properties/admission_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "client/common/text/address_text.h"
#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/kafka/properties/config_providers.h"
#include "server/kafka/properties/java_options.h"
#include "server/kafka/properties/listener_security.h"
#include "server/kafka/properties/property_values.h"

namespace kvorum::kafka {
namespace {

constexpr std::string_view kPerAddressKey = "max.connections.per.ip";
constexpr std::string_view kOverridesKey = "max.connections.per.ip.overrides";

absl::StatusOr<AddressRules> AddressRulesOf(const Properties& properties) {
  constexpr size_t kMaxOverrides = 10'000;
  KVORUM_ASSIGN_OR_RETURN(const std::optional<int64_t> limit,
                          WholeProperty(properties, kPerAddressKey));
  AddressRules rules{.admits_others = limit.value_or(1) > 0};
  for (const std::string& item : SplitList(PropertyOr(properties, kOverridesKey))) {
    const size_t colon = item.rfind(':');
    const std::optional<int64_t> count = ParseWhole(Trim(item.substr(colon + 1))).value;
    if (colon == std::string::npos || !count.has_value() ||
        rules.admits_host.size() == kMaxOverrides) {
      return InvalidRequest(
          fmt::format("{} must be a list of at most 10,000 HOST:COUNT", kOverridesKey));
    }
    // As in Java, the last entry of a host wins.
    rules.admits_host[std::string(BareHost(Trim(item.substr(0, colon))))] = *count > 0;
  }
  std::erase_if(rules.admits_host,
                [&rules](const auto& entry) { return entry.second == rules.admits_others; });
  return rules;
}

void FindTlsProviders(const ControllerFile& file, std::vector<std::string>& problems) {
  for (const std::string key :
       {"security.providers", "ssl.provider", "ssl.trustmanager.algorithm"}) {
    const std::string value = PropertyOr(file.properties, file.listeners.front().prefix() + key,
                                         PropertyOr(file.properties, key));
    if (!value.empty() && !IsSameWord(value, "PKIX") && !IsSameWord(value, "SunX509") &&
        value != "SunJSSE") {
      problems.push_back(
          fmt::format("{} selects Java code that can refuse clients, and that Kvorum cannot run. "
                      "Run the controllers without it first",
                      key));
    }
  }
}

std::string OriginOfStored(const ControllerFile& file) {
  return fmt::format("the stored configs of node {}", file.node_id);
}

// Returns the file's properties, overridden by the stored configs that begin with `prefix`.
absl::StatusOr<Properties> Merge(const ControllerFile& file, Properties stored,
                                 std::string_view prefix) {
  std::erase_if(stored, [prefix](const auto& config) { return !config.first.starts_with(prefix); });
  absl::StatusOr<Properties> merged = ResolveConfigProviders(stored, file.properties);
  if (!merged.ok()) {
    return InvalidRequest(fmt::format("{}: {}", OriginOfStored(file), MessageOf(merged.status())));
  }
  for (const auto& [key, value] : *merged) {
    // Errors and warnings show paths, so they must not become a way to read secrets.
    if (std::error_code error; value != Trim(stored.at(key)) && key.ends_with(".location") &&
                               !std::filesystem::is_regular_file(value, error)) {
      return InvalidRequest(
          fmt::format("{}: {} does not resolve to a file", OriginOfStored(file), key));
    }
  }
  merged->insert(file.properties.begin(), file.properties.end());
  return merged;
}

}  // namespace

absl::StatusOr<tls::Stores> MergedStoresOf(const ControllerFile& file, const Properties& stored) {
  const std::string prefix = file.listeners.front().prefix();
  KVORUM_ASSIGN_OR_RETURN(const Properties merged, Merge(file, stored, prefix));
  KVORUM_ASSIGN_OR_RETURN(tls::Stores stores,
                          ListenerStoresOf(OriginOfStored(file), merged, prefix));
  if (stores.trusted.empty() && !file.settings.config.security.own.stores->trusted.empty()) {
    return InvalidRequest(stores.trusted.origin + " is empty");
  }
  return stores;
}

Properties StoredAdmissionConfigs(const ControllerFile& file, const ConfigsImage& configs) {
  const std::string prefix = file.listeners.front().prefix();
  Properties stored;
  for (const std::string& resource : {std::string(), std::to_string(file.node_id)}) {
    const ConfigKey first{
        .type = v1::CONFIG_RESOURCE_TYPE_BROKER, .resource = resource, .name = {}};
    for (auto at = configs.configs.lower_bound(first);
         at != configs.configs.end() && at->key.type == first.type && at->key.resource == resource;
         ++at) {
      const v1::ConfigRecord& config = *at->value;
      // KRaft's controllers apply no other stored config of their listener's security.
      if (config.name().starts_with(kPerAddressKey) ||
          config.name() == prefix + "ssl.key.password" ||
          config.name().starts_with(prefix + "ssl.keystore.") ||
          config.name().starts_with(prefix + "ssl.truststore.")) {
        stored[config.name()] = config.has_secret() ? config.secret() : config.value();
      }
    }
  }
  return stored;
}

AdmissionRules AdmissionRulesOf(const ControllerFile& file, const Properties& stored) {
  const SecuritySettings& security = file.settings.config.security;
  AdmissionRules rules;
  rules.file_problems = FindAdmissionOptions(security);
  const auto apply = [&rules](const Properties& properties, std::vector<std::string>& problems) {
    if (const absl::StatusOr<AddressRules> addresses = AddressRulesOf(properties); addresses.ok()) {
      rules.addresses = *addresses;
    } else {
      problems.push_back(MessageOf(addresses.status()));
    }
  };
  apply(file.properties, rules.file_problems);
  if (!stored.empty()) {
    Properties merged = stored;
    merged.insert(file.properties.begin(), file.properties.end());
    apply(merged, rules.stored_problems);
  }
  rules.max_connections =
      WholeProperty(file.properties, file.listeners.front().prefix() + "max.connections")
          .value_or(std::nullopt);
  if (security.has_tls()) {
    FindTlsProviders(file, rules.file_problems);
    if (const absl::StatusOr<tls::Stores> stores = MergedStoresOf(file, stored); !stores.ok()) {
      rules.stored_problems.push_back(MessageOf(stores.status()));
    } else if (*stores != security.own.stores) {
      rules.stores = *stores;
    }
  }
  return rules;
}

}  // namespace kvorum::kafka
