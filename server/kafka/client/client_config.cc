#include "server/kafka/client/client_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/kafka/migration/kafka_text.h"

namespace kvorum::kafka {
namespace {

constexpr size_t kMaxClientConfigBytes = size_t{1} << 20;

std::string PropertyOr(const Properties& properties, std::string_view name,
                       const std::string& fallback = "") {
  const auto found = properties.find(name);
  return found == properties.end() ? fallback : found->second;
}

// Splits a JAAS entry into words, quoted strings and equals signs.
std::vector<std::string> JaasTokens(std::string_view text) {
  std::vector<std::string> tokens;
  for (size_t at = 0; at < text.size();) {
    const char first = text[at++];
    if (first == '"' || first == '\'') {
      std::string& token = tokens.emplace_back();
      for (; at < text.size() && text[at] != first; ++at) {
        at += text[at] == '\\' && at + 1 < text.size() ? 1 : 0;
        token += text[at];
      }
      ++at;
    } else if (first == '=') {
      tokens.emplace_back("=");
    } else if (first != ';' && !absl::ascii_isspace(first)) {
      const size_t end = std::min(text.find_first_of(" \t\r\n=;", at), text.size());
      tokens.emplace_back(text.substr(at - 1, end - at + 1));
      at = end;
    }
  }
  return tokens;
}

absl::Status ParseLogin(const Properties& properties, ClientConfig& config) {
  config.mechanism = PropertyOr(properties, "sasl.mechanism");
  if (config.mechanism != "SCRAM-SHA-256" && config.mechanism != "SCRAM-SHA-512" &&
      config.mechanism != "PLAIN") {
    return InvalidRequest("sasl.mechanism must be SCRAM-SHA-256, SCRAM-SHA-512 or PLAIN");
  }
  // The address comes from a registration, so PLAIN could give the password to any broker
  // principal.
  if (config.mechanism == "PLAIN" && !(config.uses_tls && config.verifies_host)) {
    return InvalidRequest("PLAIN needs SASL_SSL with host name verification");
  }
  const std::vector<std::string> tokens = JaasTokens(PropertyOr(properties, "sasl.jaas.config"));
  for (size_t i = 0; i + 2 < tokens.size(); ++i) {
    if (tokens[i + 1] == "=" && (tokens[i] == "username" || tokens[i] == "password")) {
      (tokens[i] == "username" ? config.user : config.password) = tokens[i + 2];
    }
  }
  return config.user.empty() || config.password.empty()
             ? InvalidRequest("sasl.jaas.config needs a username and a password")
             : absl::OkStatus();
}

absl::StatusOr<std::string> StoreLocation(const Properties& properties, std::string_view store) {
  std::string location = PropertyOr(properties, fmt::format("ssl.{}.location", store));
  if (!location.empty() && PropertyOr(properties, fmt::format("ssl.{}.type", store)) != "PEM") {
    return InvalidRequest(fmt::format("ssl.{}.type must be PEM", store));
  }
  return location;
}

}  // namespace

absl::StatusOr<ClientConfig> ParseClientConfig(std::string_view text) {
  const Properties properties = ParseProperties(text);
  const std::string protocol =
      absl::AsciiStrToUpper(PropertyOr(properties, "security.protocol", "PLAINTEXT"));
  if (protocol != "PLAINTEXT" && protocol != "SSL" && protocol != "SASL_PLAINTEXT" &&
      protocol != "SASL_SSL") {
    return InvalidRequest("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
  }
  if (properties.contains("ssl.truststore.certificates") ||
      properties.contains("ssl.keystore.key")) {
    return InvalidRequest("inline certificates are not supported; use PEM files");
  }
  ClientConfig config;
  config.uses_tls = protocol.ends_with("SSL");
  config.verifies_host =
      !PropertyOr(properties, "ssl.endpoint.identification.algorithm", "https").empty();
  config.key_password = PropertyOr(properties, "ssl.key.password");
  KVORUM_ASSIGN_OR_RETURN(config.truststore, StoreLocation(properties, "truststore"));
  KVORUM_ASSIGN_OR_RETURN(config.keystore, StoreLocation(properties, "keystore"));
  if (protocol.starts_with("SASL")) {
    KVORUM_RETURN_IF_ERROR(ParseLogin(properties, config));
  }
  return config;
}

absl::StatusOr<ClientConfig> ReadClientConfig(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text(kMaxClientConfigBytes, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.eof()) {
    return InvalidRequest(fmt::format("{} cannot be read, or is larger than 1 MiB", path));
  }
  text.resize(static_cast<size_t>(file.gcount()));
  absl::StatusOr<ClientConfig> config = ParseClientConfig(text);
  return config.ok() ? std::move(config)
                     : InvalidRequest(fmt::format("{}: {}", path, MessageOf(config.status())));
}

}  // namespace kvorum::kafka
