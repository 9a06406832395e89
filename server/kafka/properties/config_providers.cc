#include "server/kafka/properties/config_providers.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>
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

constexpr size_t kMaxVariables = 1'000;
constexpr size_t kMaxParameterBytes = 4'096;
constexpr size_t kMaxProvidedBytes = size_t{4} << 20;  // of the files that are read and the values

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

// Resolves the variables of one file, within the limits above.
class VariableResolver {
 public:
  explicit VariableResolver(const Properties& properties) : properties_(properties) {
    for (std::string& name : SplitList(PropertyOr(properties, "config.providers"))) {
      providers_.insert(std::move(name));
    }
  }

  absl::StatusOr<std::string> Resolve(std::string_view text) {
    std::string resolved;
    while (true) {
      const size_t open = text.find("${");
      const size_t close = text.find('}', open);
      if (close == std::string_view::npos) {
        return std::string(Trim(resolved.append(text)));
      }
      const ProviderVariable variable =
          SplitProviderVariable(text.substr(open + 2, close - open - 2));
      if (providers_.contains(variable.provider)) {
        KVORUM_ASSIGN_OR_RETURN(const std::string value, Provide(variable));
        KVORUM_RETURN_IF_ERROR(Charge(value.size()));
        resolved.append(text.substr(0, open)).append(value);
      } else {
        resolved += text.substr(0, close + 1);
      }
      text.remove_prefix(close + 1);
    }
  }

 private:
  absl::Status Charge(size_t bytes) {
    bytes_ += bytes;
    return bytes_ <= kMaxProvidedBytes
               ? absl::OkStatus()
               : InvalidRequest("the config providers' files and values exceed 4 MiB");
  }

  absl::StatusOr<std::string> Provide(const ProviderVariable& variable) {
    if (++variables_ > kMaxVariables) {
      return InvalidRequest("the file has more than 1,000 variables");
    }
    const std::string key = fmt::format("config.providers.{}.class", variable.provider);
    const std::string name = PropertyOr(properties_, key);
    const std::string kind =
        name.starts_with(kProviderPackage) ? name.substr(kProviderPackage.size()) : "";
    if (kind == "FileConfigProvider") {
      return FromFile(variable);
    }
    if (kind == "DirectoryConfigProvider") {
      return FromDirectory(variable);
    }
    if (kind == "EnvVarConfigProvider") {
      return FromEnvironment(variable);
    }
    return InvalidRequest(
        fmt::format("{} must be Kafka's FileConfigProvider, DirectoryConfigProvider or "
                    "EnvVarConfigProvider, because Kvorum cannot run Java classes",
                    key));
  }

  absl::StatusOr<std::string> FromFile(const ProviderVariable& variable) {
    KVORUM_RETURN_IF_ERROR(CheckAllowedPath(properties_, variable.provider, variable.path));
    const auto [file, is_new] = files_.try_emplace(variable.path);
    if (is_new) {
      KVORUM_ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(variable.path));
      KVORUM_RETURN_IF_ERROR(Charge(text.size()));
      file->second = ParseProperties(text, PropertiesEncoding::kUtf8);
    }
    const auto found = file->second.find(variable.key);
    if (found == file->second.end()) {
      return InvalidRequest(fmt::format("{} has no key {}", variable.path, variable.key));
    }
    return found->second;
  }

  absl::StatusOr<std::string> FromDirectory(const ProviderVariable& variable) const {
    KVORUM_RETURN_IF_ERROR(CheckAllowedPath(properties_, variable.provider, variable.path));
    if (variable.path.empty() || variable.key.find('/') != std::string::npos) {
      return InvalidRequest(
          fmt::format("write the variable as ${{{}:DIRECTORY:FILE}}", variable.provider));
    }
    return ReadConfigFile(std::filesystem::path(variable.path) / variable.key);
  }

  absl::StatusOr<std::string> FromEnvironment(const ProviderVariable& variable) const {
    const std::string key =
        fmt::format("config.providers.{}.param.allowlist.pattern", variable.provider);
    re2::RE2::Options options(re2::RE2::Quiet);
    options.set_max_mem(int64_t{128} << 10);
    const re2::RE2 pattern(PropertyOr(properties_, key, ".*"), options);
    if (!pattern.ok()) {
      return InvalidRequest(fmt::format(
          "{} is not a supported regular expression; use RE2's syntax, which has no look-around",
          key));
    }
    if (!re2::RE2::FullMatch(variable.key, pattern)) {
      return InvalidRequest(fmt::format("{} does not allow {}", key, variable.key));
    }
    const char* value = std::getenv(variable.key.c_str());  // NOLINT(concurrency-mt-unsafe)
    if (value == nullptr) {
      return InvalidRequest(fmt::format("the environment variable {} is not set", variable.key));
    }
    return std::string(value);
  }

  const Properties& properties_;
  std::set<std::string> providers_;
  std::map<std::string, Properties> files_;
  size_t variables_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

absl::StatusOr<Properties> ResolveConfigProviders(const Properties& properties,
                                                  const Properties& file) {
  for (const auto& [key, value] : file) {
    if (key.starts_with("config.providers") && value.size() > kMaxParameterBytes) {
      return InvalidRequest(fmt::format("{} is longer than 4,096 bytes", key));
    }
  }
  VariableResolver resolver(file);
  Properties resolved;
  for (const auto& [key, value] : properties) {
    absl::StatusOr<std::string> text = resolver.Resolve(value);
    if (!text.ok()) {
      return InvalidRequest(fmt::format("{}: {}", key, MessageOf(text.status())));
    }
    resolved[key] = *std::move(text);
  }
  return resolved;
}

}  // namespace kvorum::kafka
