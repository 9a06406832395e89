#include "server/kafka/properties/config_providers.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <regex>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/config/config_loader.h"
#include "server/kafka/properties/property_values.h"

namespace kvorum::kafka {
namespace {

constexpr std::string_view kProviderPackage = "org.apache.kafka.common.config.provider.";

struct ProviderVariable {
  std::string provider;
  std::string path;  // empty if the variable has two parts
  std::string key;
};

// `text` is what stands between the braces.
ProviderVariable SplitProviderVariable(std::string_view text) {
  const size_t first = text.find(':');
  if (first == std::string_view::npos) {
    return {};
  }
  const std::string_view rest = text.substr(first + 1);
  const size_t second = rest.find(':');
  return {.provider = std::string(text.substr(0, first)),
          .path = std::string(second == std::string_view::npos ? "" : rest.substr(0, second)),
          .key = std::string(rest.substr(second + 1))};
}

absl::Status CheckAllowedPath(const Properties& properties, const std::string& provider,
                              const std::filesystem::path& path) {
  const std::string key = fmt::format("config.providers.{}.param.allowed.paths", provider);
  const std::vector<std::string> allowed = SplitList(PropertyOr(properties, key));
  const auto holds_path = [&path](const std::string& root) {
    const std::filesystem::path inner =
        path.lexically_normal().lexically_relative(std::filesystem::path(root).lexically_normal());
    return !inner.empty() && *inner.begin() != "..";
  };
  return allowed.empty() || std::any_of(allowed.begin(), allowed.end(), holds_path)
             ? absl::OkStatus()
             : InvalidRequest(fmt::format("{} does not allow {}", key, path.string()));
}

absl::StatusOr<std::string> ProvideFromFile(const Properties& properties,
                                            const ProviderVariable& variable) {
  KVORUM_RETURN_IF_ERROR(CheckAllowedPath(properties, variable.provider, variable.path));
  KVORUM_ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(variable.path));
  const Properties values = ParseProperties(text, PropertiesEncoding::kUtf8);
  const auto found = values.find(variable.key);
  if (found == values.end()) {
    return InvalidRequest(fmt::format("{} has no key {}", variable.path, variable.key));
  }
  return found->second;
}

absl::StatusOr<std::string> ProvideFromDirectory(const Properties& properties,
                                                 const ProviderVariable& variable) {
  KVORUM_RETURN_IF_ERROR(CheckAllowedPath(properties, variable.provider, variable.path));
  if (variable.path.empty() || variable.key.find('/') != std::string::npos) {
    return InvalidRequest(
        fmt::format("write the variable as ${{{}:DIRECTORY:FILE}}", variable.provider));
  }
  return ReadConfigFile(std::filesystem::path(variable.path) / variable.key);
}

absl::StatusOr<std::string> ProvideFromEnvironment(const Properties& properties,
                                                   const ProviderVariable& variable) {
  const std::string key =
      fmt::format("config.providers.{}.param.allowlist.pattern", variable.provider);
  try {
    if (const std::string pattern = PropertyOr(properties, key);
        !pattern.empty() && !std::regex_match(variable.key, std::regex(pattern))) {
      return InvalidRequest(fmt::format("{} does not allow {}", key, variable.key));
    }
  } catch (const std::regex_error&) {
    return InvalidRequest(fmt::format("{} is not a supported regular expression", key));
  }
  const char* value = std::getenv(variable.key.c_str());  // NOLINT(concurrency-mt-unsafe)
  if (value == nullptr) {
    return InvalidRequest(fmt::format("the environment variable {} is not set", variable.key));
  }
  return std::string(value);
}

absl::StatusOr<std::string> Provide(const Properties& properties,
                                    const ProviderVariable& variable) {
  const std::string key = fmt::format("config.providers.{}.class", variable.provider);
  const std::string name = PropertyOr(properties, key);
  const std::string kind =
      name.starts_with(kProviderPackage) ? name.substr(kProviderPackage.size()) : "";
  if (kind == "FileConfigProvider") {
    return ProvideFromFile(properties, variable);
  }
  if (kind == "DirectoryConfigProvider") {
    return ProvideFromDirectory(properties, variable);
  }
  if (kind == "EnvVarConfigProvider") {
    return ProvideFromEnvironment(properties, variable);
  }
  return InvalidRequest(
      fmt::format("{} must be Kafka's FileConfigProvider, DirectoryConfigProvider or "
                  "EnvVarConfigProvider, because Kvorum cannot run Java classes",
                  key));
}

absl::StatusOr<std::string> ResolveVariables(const Properties& properties, std::string_view text) {
  const std::vector<std::string> providers = SplitList(PropertyOr(properties, "config.providers"));
  std::string resolved;
  while (true) {
    const size_t open = text.find("${");
    const size_t close = text.find('}', open);
    if (close == std::string_view::npos) {
      return std::string(Trim(resolved.append(text)));
    }
    const ProviderVariable variable =
        SplitProviderVariable(text.substr(open + 2, close - open - 2));
    if (std::count(providers.begin(), providers.end(), variable.provider) == 0) {
      resolved += text.substr(0, close + 1);
    } else {
      KVORUM_ASSIGN_OR_RETURN(const std::string value, Provide(properties, variable));
      resolved.append(text.substr(0, open)).append(value);
    }
    text.remove_prefix(close + 1);
  }
}

}  // namespace

absl::StatusOr<Properties> ResolveConfigProviders(const Properties& properties) {
  Properties resolved;
  for (const auto& [key, value] : properties) {
    absl::StatusOr<std::string> text = ResolveVariables(properties, value);
    if (!text.ok()) {
      return InvalidRequest(fmt::format("{}: {}", key, MessageOf(text.status())));
    }
    resolved[key] = *std::move(text);
  }
  return resolved;
}

}  // namespace kvorum::kafka
