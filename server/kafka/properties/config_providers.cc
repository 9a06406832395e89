#include "server/kafka/properties/config_providers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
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
#include "server/kafka/properties/java_providers.h"
#include "server/kafka/properties/properties_file.h"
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
  std::string text;  // as written, with its braces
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
          .key = std::string(rest.substr(second + 1)),
          .text = fmt::format("${{{}}}", text)};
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

// Returns the parts of `text` between "${" and "}".
std::vector<std::string_view> FindVariables(std::string_view text) {
  std::vector<std::string_view> variables;
  while (true) {
    const size_t open = text.find("${");
    const size_t close = text.find('}', open);
    if (close == std::string_view::npos) {
      return variables;
    }
    variables.push_back(text.substr(open + 2, close - open - 2));
    text.remove_prefix(close + 1);
  }
}

// Resolves the variables in `values` with the providers of one file, within the limits above.
class VariableResolver {
 public:
  VariableResolver(const Properties& file, const Properties& values)
      : properties_(file), values_(values) {
    for (std::string& name : SplitList(PropertyOr(file, "config.providers"))) {
      providers_.insert(std::move(name));
    }
  }

  absl::StatusOr<std::string> Resolve(std::string_view text) {
    std::string resolved;
    size_t copied = 0;
    for (const std::string_view inner : FindVariables(text)) {
      if (const ProviderVariable variable = SplitProviderVariable(inner);
          providers_.contains(variable.provider)) {
        KVORUM_ASSIGN_OR_RETURN(const std::string value, Provide(variable));
        KVORUM_RETURN_IF_ERROR(Charge(value.size()));
        const size_t open = static_cast<size_t>(inner.data() - text.data()) - 2;
        resolved.append(text.substr(copied, open - copied)).append(value);
        copied = open + variable.text.size();
      }
    }
    return std::string(Trim(resolved.append(text.substr(copied))));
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
    const std::string kind = BuiltInKindOf(variable.provider);
    return kind == "File"        ? FromFile(variable)
           : kind == "Directory" ? FromDirectory(variable)
           : kind == "EnvVar"    ? FromEnvironment(variable)
                                 : FromJava(variable);
  }

  // Returns an empty string for a provider that only Java can run.
  std::string BuiltInKindOf(const std::string& provider) const {
    const std::string name =
        PropertyOr(properties_, fmt::format("config.providers.{}.class", provider));
    for (const char* kind : {"File", "Directory", "EnvVar"}) {
      if (name == fmt::format("{}{}ConfigProvider", kProviderPackage, kind)) {
        return kind;
      }
    }
    return "";
  }

  // Resolves all variables of Java providers at once, because a JVM takes seconds to start.
  absl::Status LoadJavaValues() {
    std::set<std::string> used;
    std::vector<std::string> variables;
    for (const auto& [key, value] : values_) {
      for (const std::string_view inner : FindVariables(value)) {
        if (const ProviderVariable variable = SplitProviderVariable(inner);
            providers_.contains(variable.provider) && BuiltInKindOf(variable.provider).empty() &&
            variables.size() < kMaxVariables) {
          used.insert(variable.provider);
          variables.push_back(variable.text);
        }
      }
    }
    Properties declared = properties_;
    std::erase_if(declared,
                  [](const auto& one) { return !one.first.starts_with("config.providers."); });
    declared["config.providers"] = fmt::format("{}", fmt::join(used, ","));
    KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> values,
                            ResolveInJava(declared, variables, kMaxProvidedBytes));
    for (size_t i = 0; i < variables.size(); ++i) {
      java_values_[variables[i]] = values[i];
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> FromJava(const ProviderVariable& variable) {
    const absl::Status status = java_values_.empty() ? LoadJavaValues() : absl::OkStatus();
    if (absl::IsNotFound(status)) {
      return InvalidRequest(fmt::format(
          "config.providers.{}.class must be Kafka's FileConfigProvider, DirectoryConfigProvider "
          "or EnvVarConfigProvider, unless {} is on the PATH (see docs/kafka/kubernetes.md)",
          variable.provider, kJavaProvidersProgram));
    }
    KVORUM_RETURN_IF_ERROR(status);
    // Kafka keeps the text of a variable that has no value.
    const std::string& value = java_values_[variable.text];
    return value != variable.text
               ? absl::StatusOr<std::string>(value)
               : InvalidRequest(fmt::format("the provider {} has no value for {}",
                                            variable.provider, variable.key));
  }

  absl::StatusOr<std::string> FromFile(const ProviderVariable& variable) {
    KVORUM_RETURN_IF_ERROR(CheckAllowedPath(properties_, variable.provider, variable.path));
    const auto [file, is_new] = files_.try_emplace(variable.path);
    if (is_new) {
      KVORUM_ASSIGN_OR_RETURN(const std::string bytes, ReadConfigFile(variable.path));
      KVORUM_RETURN_IF_ERROR(Charge(bytes.size()));
      KVORUM_ASSIGN_OR_RETURN(const std::string text,
                              DecodeFile(variable.path, bytes, TextEncoding::kUtf8));
      file->second = ParseProperties(text);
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
    const std::filesystem::path path = std::filesystem::path(variable.path) / variable.key;
    KVORUM_ASSIGN_OR_RETURN(std::string bytes, ReadConfigFile(path));
    // The value keeps a byte order mark, because a broker that shares the secret also keeps it.
    KVORUM_RETURN_IF_ERROR(DecodeFile(path, bytes, TextEncoding::kUtf8).status());
    return bytes;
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
  const Properties& values_;
  std::set<std::string> providers_;
  std::map<std::string, Properties> files_;
  Properties java_values_;  // by the variable's text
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
  VariableResolver resolver(file, properties);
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
