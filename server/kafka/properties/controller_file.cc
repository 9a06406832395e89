#include "server/kafka/properties/controller_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <netdb.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/config/listeners.h"
#include "server/kafka/properties/config_providers.h"
#include "server/kafka/properties/controller_properties.h"
#include "server/kafka/properties/java_options.h"
#include "server/kafka/properties/listener_security.h"
#include "server/kafka/properties/mapped_settings.h"
#include "server/kafka/properties/properties_file.h"
#include "server/kafka/properties/property_table.h"
#include "server/kafka/properties/property_values.h"

namespace kvorum::kafka {
namespace {

absl::Status ApplyOverrides(const std::vector<std::string>& overrides, Properties& properties) {
  for (size_t i = 0; i < overrides.size(); ++i) {
    const std::string_view text = overrides[i];
    const size_t equals = text.find('=');
    if (equals == std::string_view::npos || equals == 0) {
      return InvalidRequest(fmt::format("--override number {} is not KEY=VALUE", i + 1));
    }
    properties[std::string(Trim(text.substr(0, equals)))] = Trim(text.substr(equals + 1));
  }
  return absl::OkStatus();
}

absl::StatusOr<int32_t> NodeIdOf(const Properties& properties) {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<int64_t> node, WholeProperty(properties, "node.id"));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<int64_t> broker,
                          WholeProperty(properties, "broker.id"));
  const int64_t id = node.value_or(-1) == -1 ? broker.value_or(-1) : *node;
  if (id < 0 || id > INT32_MAX) {
    return InvalidRequest(fmt::format("node.id must be set to a number from 0 to {}", INT32_MAX));
  }
  return static_cast<int32_t>(id);
}

// Returns the name that Java's InetAddress.getLocalHost().getCanonicalHostName() does.
std::string CanonicalHostName() {
  std::array<char, NI_MAXHOST> name{};
  ::gethostname(name.data(), name.size() - 1);
  for (const int family : {AF_INET, AF_INET6}) {
    const addrinfo hints{.ai_family = family, .ai_socktype = SOCK_STREAM};
    if (addrinfo* found = nullptr; ::getaddrinfo(name.data(), nullptr, &hints, &found) == 0) {
      std::array<char, NI_MAXHOST> full{};
      const int error =
          ::getnameinfo(found->ai_addr, found->ai_addrlen, full.data(), full.size(), nullptr, 0, 0);
      ::freeaddrinfo(found);
      return error == 0 ? full.data() : name.data();
    }
  }
  return name.data();
}

absl::StatusOr<HostPort> AdvertisedAddress(const ControllerFile& file,
                                           const ControllerFile::Listener& listener) {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<HostPort> advertised,
                          ListenerAddress(file.properties, "advertised.listeners", listener.name));
  HostPort address = advertised.value_or(listener.address);
  for (const v1::KafkaVoter& voter : file.static_voters) {
    const HostPort listed{voter.host(), static_cast<uint16_t>(voter.port())};
    // KRaft never calls itself, so a controller's own entry can be one that others cannot use.
    const bool is_placeholder = advertised.has_value() && !advertised->is_loopback() &&
                                (listed.is_loopback() || listed.is_wildcard());
    if (voter.node_id() == file.node_id && !is_placeholder) {
      address = listed;
    }
  }
  if (address.is_wildcard()) {
    address.host = CanonicalHostName();
  }
  return address;
}

absl::Status ReadListeners(ControllerFile& file) {
  for (const std::string& name :
       SplitList(PropertyOr(file.properties, "controller.listener.names"))) {
    ControllerFile::Listener listener{.name = absl::AsciiStrToUpper(name)};
    KVORUM_ASSIGN_OR_RETURN(const std::optional<HostPort> address,
                            ListenerAddress(file.properties, "listeners", name));
    if (!address.has_value()) {
      continue;
    }
    listener.address = *address;
    listener.protocol = ListenerProtocol(file.properties, listener.name).value_or("");
    if (listener.protocol != "PLAINTEXT" && listener.protocol != "SSL" &&
        listener.protocol != "SASL_PLAINTEXT" && listener.protocol != "SASL_SSL") {
      return InvalidRequest(
          fmt::format("listener.security.protocol.map must map {} to PLAINTEXT, SSL, "
                      "SASL_PLAINTEXT or SASL_SSL",
                      listener.name));
    }
    KVORUM_ASSIGN_OR_RETURN(listener.advertised, AdvertisedAddress(file, listener));
    file.listeners.push_back(std::move(listener));
  }
  if (file.listeners.empty()) {
    return InvalidRequest("listeners has no address for a name in controller.listener.names");
  }
  if (file.listeners.size() > 1) {
    return InvalidRequest(fmt::format(
        "controller.listener.names has {} listeners, but Kvorum serves only the first, {}. Move "
        "every broker and tool to it, and remove the others from controller.listener.names and "
        "listeners",
        file.listeners.size(), file.listeners.front().name));
  }
  return absl::OkStatus();
}

absl::Status ReadBootstrapServers(ControllerFile& file) {
  constexpr std::string_view kKey = "controller.quorum.bootstrap.servers";
  for (const std::string& item : SplitList(PropertyOr(file.properties, kKey))) {
    KVORUM_ASSIGN_OR_RETURN(file.bootstrap_servers.emplace_back(), ParseKafkaAddress(kKey, item));
  }
  if (file.bootstrap_servers.empty() && file.static_voters.empty()) {
    return InvalidRequest(fmt::format("set {} or controller.quorum.voters", kKey));
  }
  return absl::OkStatus();
}

absl::Status MergeSettings(ControllerFile& file) {
  const ControllerFile::Listener& listener = file.listeners.front();
  ConfigInputs inputs;
  KVORUM_ASSIGN_OR_RETURN(inputs.flags, MapSettings(file.properties));
  inputs.flags["data-dir"] = std::filesystem::path(file.metadata_dir) / "kvorum";
  inputs.flags["node-id"] = std::to_string(file.node_id);
  inputs.flags["kafka-listener"] = listener.address.ToString();
  // MergeConfig refuses listeners that share a port, so these two get their address afterwards.
  inputs.flags["controller-listener"] = "0.0.0.0:0";
  const bool shares_client_port = inputs.flags.emplace("client-listener", "0.0.0.0:0").second;
  KVORUM_ASSIGN_OR_RETURN(file.settings, MergeConfig(inputs));
  ServerConfig& config = file.settings.config;
  config.controller_listener = listener.address;
  config.controller_advertised = config.kafka_advertised = listener.advertised;
  if (shares_client_port) {
    config.client_listener = listener.address;
    config.client_advertised = config.client_advertised.value_or(listener.advertised);
  }
  KVORUM_ASSIGN_OR_RETURN(config.kafka_static_configs, StaticConfigsOf(file.properties));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<bool> auto_join,
                          BooleanProperty(file.properties, "controller.quorum.auto.join.enable"));
  config.auto_join = auto_join.value_or(false);
  std::vector<HostPort>& servers = config.quorum_bootstrap_servers;
  servers.insert(servers.end(), file.bootstrap_servers.begin(), file.bootstrap_servers.end());
  for (const v1::KafkaVoter& voter : file.static_voters) {
    config.static_voters[voter.node_id()] = {voter.host(), static_cast<uint16_t>(voter.port())};
    if (voter.node_id() != file.node_id) {
      servers.push_back(config.static_voters[voter.node_id()]);
    }
  }
  for (auto& [name, source] : file.settings.sources) {
    source = ConfigSource::kFile;
  }
  return absl::OkStatus();
}

// Returns true unless `key` is known to hold no secret, as Kafka decides it.
bool IsSensitiveKey(std::string_view key) {
  if (constexpr std::string_view kPrefix = "listener.name."; key.starts_with(kPrefix)) {
    key.remove_prefix(key.find('.', kPrefix.size()) + 1);
  }
  constexpr auto kSecretEndings = std::to_array<std::string_view>(
      {"password", "passphrase", "secret", ".key", ".jaas.config", ".chain", ".certificates"});
  return FindPropertyRule(key) == nullptr || key.starts_with("config.providers.") ||
         std::ranges::any_of(kSecretEndings,
                             [key](std::string_view end) { return key.ends_with(end); });
}

absl::Status InterpretProperties(ControllerFile& file) {
  constexpr ptrdiff_t kMaxListItems = 64;
  for (const char* key : {"controller.listener.names", "listeners", "advertised.listeners",
                          "listener.security.protocol.map", "controller.quorum.voters",
                          "controller.quorum.bootstrap.servers"}) {
    if (std::ranges::count(PropertyOr(file.properties, key), ',') >= kMaxListItems) {
      return InvalidRequest(fmt::format("{} has more than {} items", key, kMaxListItems));
    }
  }
  v1::KafkaImportReport report;
  const ControllerProperties reviewed =
      ReviewProperties(file.properties, ReviewPurpose::kStart, report);
  std::vector<std::string> obstacles;
  for (const v1::KafkaImportReport::Obstacle& obstacle : report.obstacles()) {
    obstacles.push_back(obstacle.problem() + " " + obstacle.remedy());
  }
  if (!obstacles.empty()) {
    for (const std::string& note : report.notes()) {
      obstacles.push_back(note.ends_with('.') ? note : fmt::format("[{}]", note));
    }
    return InvalidRequest(fmt::format("{}", fmt::join(obstacles, " ")));
  }
  KVORUM_ASSIGN_OR_RETURN(file.node_id, NodeIdOf(file.properties));
  KVORUM_ASSIGN_OR_RETURN(file.enforces_admission,
                          BooleanProperty(file.properties, kEnforceAdmissionKey));
  KVORUM_ASSIGN_OR_RETURN(file.metadata_dir, MetadataDirOf(file.properties));
  file.static_voters = reviewed.static_voters;
  KVORUM_RETURN_IF_ERROR(ReadListeners(file));
  KVORUM_RETURN_IF_ERROR(ReadBootstrapServers(file));
  KVORUM_RETURN_IF_ERROR(MergeSettings(file));
  for (const v1::KafkaImportReport::Property& property : report.properties()) {
    const std::string& key = property.name();
    file.settings.config.kafka_file_properties[key] =
        IsSensitiveKey(key) ? std::nullopt : std::optional(PropertyOr(file.properties, key));
  }
  for (const std::string& warning : reviewed.warnings) {
    file.settings.warnings.push_back(fmt::format("{}: {}", file.path, warning));
  }
  if (const std::optional<std::string> warning = FindMonitoringWarning();
      warning.has_value() && !file.settings.config.http_listener.has_value()) {
    file.settings.warnings.push_back(*warning);
  }
  return absl::OkStatus();
}

}  // namespace

std::string ControllerFile::Listener::prefix() const {
  return fmt::format("listener.name.{}.", absl::AsciiStrToLower(name));
}

absl::StatusOr<Properties> LoadProperties(const std::string& path,
                                          const std::vector<std::string>& overrides,
                                          const std::set<std::string>& only_keys) {
  absl::StatusOr<Properties> properties = ReadPropertiesFile(path);
  if (!properties.ok()) {
    return InvalidRequest(MessageOf(properties.status()));
  }
  const absl::Status status = ApplyOverrides(overrides, *properties);
  Properties wanted = *properties;
  std::erase_if(wanted, [&only_keys](const auto& property) {
    return !only_keys.empty() && !only_keys.contains(property.first);
  });
  properties = status.ok() ? ResolveConfigProviders(wanted, *properties) : status;
  if (!properties.ok()) {
    return InvalidRequest(fmt::format("{}: {}", path, MessageOf(properties.status())));
  }
  return properties;
}

absl::StatusOr<ControllerFile> LoadControllerFile(const std::string& path,
                                                  const std::vector<std::string>& overrides) {
  ControllerFile file;
  file.path = path;
  KVORUM_ASSIGN_OR_RETURN(file.properties, LoadProperties(path, overrides));
  if (const absl::Status status = InterpretProperties(file); !status.ok()) {
    return InvalidRequest(fmt::format("{}: {}", path, MessageOf(status)));
  }
  KVORUM_RETURN_IF_ERROR(ApplyListenerSecurity(file, file.settings.config.security));
  return file;
}

}  // namespace kvorum::kafka
