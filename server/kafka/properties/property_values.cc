#include "server/kafka/properties/property_values.h"

#include <fmt/format.h>

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"

namespace kvorum::kafka {

std::string PropertyOr(const Properties& properties, std::string_view key,
                       std::string_view fallback) {
  const auto found = properties.find(key);
  return found == properties.end() || found->second.empty() ? std::string(fallback) : found->second;
}

absl::StatusOr<std::optional<int64_t>> WholeProperty(const Properties& properties,
                                                     std::string_view key) {
  const std::string text = PropertyOr(properties, key);
  const std::optional<int64_t> number =
      ParseWhole(text.substr(text.starts_with('+') && !text.starts_with("+-") ? 1 : 0)).value;
  if (!text.empty() && !number.has_value()) {
    return InvalidRequest(fmt::format("{} must be a whole number", key));
  }
  return number;
}

absl::StatusOr<std::optional<bool>> BooleanProperty(const Properties& properties,
                                                    std::string_view key) {
  const std::string text = PropertyOr(properties, key);
  if (text.empty()) {
    return std::optional<bool>();
  }
  if (!IsSameWord(text, "true") && !IsSameWord(text, "false")) {
    return InvalidRequest(fmt::format("{} must be true or false", key));
  }
  return std::optional(IsSameWord(text, "true"));
}

absl::StatusOr<HostPort> ParseKafkaAddress(std::string_view key, std::string_view text) {
  if (const size_t scheme = text.find("://"); scheme != std::string_view::npos) {
    text.remove_prefix(scheme + 3);
  }
  const bool lacks_host = text.rfind(':') == 0;
  absl::StatusOr<HostPort> address =
      ParseHostPort(fmt::format("{}{}", lacks_host ? "0.0.0.0" : "", text));
  if (!address.ok()) {
    return InvalidRequest(fmt::format("{}: {}", key, MessageOf(address.status())));
  }
  return address;
}

absl::StatusOr<std::optional<HostPort>> ListenerAddress(const Properties& properties,
                                                        std::string_view key,
                                                        std::string_view listener) {
  for (const std::string& item : SplitList(PropertyOr(properties, key))) {
    const size_t scheme = item.find("://");
    if (scheme == std::string::npos) {
      return InvalidRequest(fmt::format("{}: write each listener as NAME://HOST:PORT", key));
    }
    if (IsSameWord(item.substr(0, scheme), listener)) {
      KVORUM_ASSIGN_OR_RETURN(const HostPort address, ParseKafkaAddress(key, item));
      return std::optional(address);
    }
  }
  return std::optional<HostPort>();
}

std::optional<std::string> ListenerProtocol(const Properties& properties,
                                            std::string_view listener) {
  const std::string map = PropertyOr(properties, "listener.security.protocol.map");
  for (const std::string& item : SplitList(map)) {
    if (const size_t colon = item.find(':'); IsSameWord(Trim(item.substr(0, colon)), listener)) {
      return absl::AsciiStrToUpper(std::string(Trim(item.substr(colon + 1))));
    }
  }
  if (!map.empty()) {
    return std::nullopt;
  }
  const bool is_protocol =
      listener == "SSL" || listener == "SASL_SSL" || listener == "SASL_PLAINTEXT";
  return std::string(is_protocol ? listener : "PLAINTEXT");
}

absl::StatusOr<std::string> MetadataDirOf(const Properties& properties) {
  const char* key = PropertyOr(properties, "log.dirs").empty() ? "log.dir" : "log.dirs";
  const std::string list = PropertyOr(properties, key);
  std::vector<std::string> log_dirs = absl::StrSplit(list, ',', absl::SkipWhitespace());
  for (std::string& directory : log_dirs) {
    directory = std::string(Trim(directory));
  }
  if (log_dirs != SplitList(list)) {
    return InvalidRequest(fmt::format(
        "{} has quotes or brackets, which Kafka takes as part of a directory's name; remove them",
        key));
  }
  return PropertyOr(properties, "metadata.log.dir",
                    log_dirs.empty() ? "/tmp/kafka-logs" : log_dirs.front());
}

}  // namespace kvorum::kafka
