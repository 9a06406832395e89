#include "server/config/config_loader.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <optional>
#include <utility>

#include "client/common/text/text_decoder.h"
#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/config/safe_defaults.h"
#include "server/config/settings.h"
#include "server/config/settings_file.h"

namespace kvorum {
namespace {

constexpr std::string_view kPrefix = "KVORUM_";
constexpr char kFileVariable[] = "KVORUM_CONFIG";

std::string DidYouMean(std::string_view name) {
  const std::string_view nearest = NearestSetting(name);
  return nearest.empty() ? "; `kvorumd config` lists all keys"
                         : fmt::format("; did you mean {}?", nearest);
}

absl::Status Prefixed(std::string_view where, const absl::Status& status) {
  return status.ok() ? status
                     : InvalidRequest(fmt::format("{}: {}", where, std::string(status.message())));
}

// Applies the sources in their order, each over those before it.
class Merger {
 public:
  explicit Merger(const ConfigInputs& inputs) : inputs_(inputs) {}

  absl::StatusOr<LoadedConfig> Merge() && {
    KVORUM_RETURN_IF_ERROR(ApplyFile());
    KVORUM_RETURN_IF_ERROR(ApplyEnvironment());
    KVORUM_RETURN_IF_ERROR(ApplyFlags());
    if (data_dir_.has_value()) {
      KVORUM_ASSIGN_OR_RETURN(const std::string path,
                              ChooseDataDir(*data_dir_, inputs_.is_formatted));
      const Setting& setting = *FindSetting(kDataDir);
      KVORUM_RETURN_IF_ERROR(
          Prefixed(data_dir_->where, setting.set(setting, path, loaded_.config)));
    }
    ChooseUnsetListeners(loaded_);
    KVORUM_RETURN_IF_ERROR(ValidateRelations(loaded_.config));
    return std::move(loaded_);
  }

 private:
  absl::Status ApplyFile() {
    const Reading<std::string> text = DecodeText(inputs_.file_text);
    if (!text.value.has_value()) {
      return InvalidRequest(fmt::format("{}: {}", inputs_.file_name, text.why));
    }
    for (const FileSetting& item : ParseSettingsFile(WithUnixLineEnds(*text.value))) {
      KVORUM_RETURN_IF_ERROR(
          Prefixed(fmt::format("{}: line {}", inputs_.file_name, item.line), ApplyLine(item)));
    }
    return absl::OkStatus();
  }

  absl::Status ApplyLine(const FileSetting& item) {
    const Setting* setting = FindSetting(item.name);
    const bool is_data_dir = setting != nullptr && setting->name == kDataDir;
    if (!item.fault.empty()) {
      const std::string former = is_data_dir ? FormerReading(inputs_.file_text, kDataDir) : "";
      return InvalidRequest(item.fault + WhereFormerDataIs(former, inputs_.is_formatted));
    }
    if (setting == nullptr) {
      return InvalidRequest(fmt::format("unknown key \"{}\"{}", item.name, DidYouMean(item.name)));
    }
    if (item.values.size() != 1 && !setting->is_list) {
      return InvalidRequest(fmt::format("{} must have one value", item.name));
    }
    loaded_.sources[item.name] = ConfigSource::kFile;
    if (is_data_dir) {
      data_dir_ = {.where = fmt::format("{}: line {}", inputs_.file_name, item.line),
                   .path = item.values[0],
                   .former = FormerReading(inputs_.file_text, kDataDir)};
      return absl::OkStatus();
    }
    const std::string separator(1, setting->separator);
    return setting->set(*setting, fmt::format("{}", fmt::join(item.values, separator)),
                        loaded_.config);
  }

  absl::Status ApplyEnvironment() {
    std::map<std::string, const Setting*> known;
    for (const Setting& setting : Settings()) {
      known[EnvironmentName(setting.name)] = &setting;
    }
    for (const auto& [variable, value] : inputs_.environment) {
      const auto found = known.find(variable);
      if (found != known.end()) {
        KVORUM_RETURN_IF_ERROR(ApplyVariable(variable, value, *found->second));
      } else if (variable != kFileVariable) {
        loaded_.warnings.push_back(
            fmt::format("the environment variable {} is not a known setting", variable));
      }
    }
    return absl::OkStatus();
  }

  absl::Status ApplyVariable(const std::string& variable, const std::string& value,
                             const Setting& setting) {
    if (setting.name == kDataDir) {
      data_dir_ = ReadDataDir(variable, value);
    } else if (const absl::Status status = setting.set(setting, value, loaded_.config);
               !status.ok()) {
      // A service manager sets what it has no value for to nothing.
      return Unquote(value).empty() ? absl::OkStatus() : Prefixed(variable, status);
    }
    loaded_.sources[std::string(setting.name)] = ConfigSource::kEnvironment;
    return absl::OkStatus();
  }

  absl::Status ApplyFlags() {
    for (const auto& [name, value] : inputs_.flags) {
      const Setting* setting = FindSetting(name);
      if (setting == nullptr) {
        return InvalidRequest(fmt::format("unknown flag --{}{}", name, DidYouMean(name)));
      }
      if (setting->name == kDataDir) {
        data_dir_ = ReadDataDir("--data-dir", value);
      } else {
        KVORUM_RETURN_IF_ERROR(setting->set(*setting, value, loaded_.config));
      }
      loaded_.sources[name] = ConfigSource::kFlag;
    }
    return absl::OkStatus();
  }

  const ConfigInputs& inputs_;
  LoadedConfig loaded_;
  std::optional<DataDirText> data_dir_;  // of the last source that names one
};

std::map<std::string, std::string> ReadEnvironment() {
  std::map<std::string, std::string> variables;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::string_view text(*entry);
    const size_t equals = text.find('=');
    if (text.starts_with(kPrefix) && equals != std::string_view::npos) {
      variables[std::string(text.substr(0, equals))] = std::string(text.substr(equals + 1));
    }
  }
  return variables;
}

}  // namespace

absl::StatusOr<std::string> ReadConfigFile(const std::string& path) {
  std::string text(kMaxConfigFileBytes + 1, '\0');
  std::ifstream file(path, std::ios::binary);
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (file.good()) {
    return InvalidRequest(fmt::format("the configuration file {} is larger than {} bytes", path,
                                      kMaxConfigFileBytes));
  }
  if (!file.eof()) {
    return InvalidRequest(
        fmt::format("cannot read the configuration file {}: {}", path, std::strerror(errno)));
  }
  text.resize(static_cast<size_t>(file.gcount()));
  return text;
}

std::string_view ConfigSourceName(ConfigSource source) {
  switch (source) {
    case ConfigSource::kDefault:
      return "default";
    case ConfigSource::kFile:
      return "file";
    case ConfigSource::kEnvironment:
      return "environment";
    case ConfigSource::kFlag:
      return "flag";
  }
  return "default";
}

absl::StatusOr<LoadedConfig> MergeConfig(const ConfigInputs& inputs) {
  return Merger(inputs).Merge();
}

std::string DescribeConfig(const LoadedConfig& loaded) {
  std::string text;
  for (const Setting& setting : Settings()) {
    const auto found = loaded.sources.find(std::string(setting.name));
    const ConfigSource source =
        found == loaded.sources.end() ? ConfigSource::kDefault : found->second;
    text += fmt::format("{:<30} = {:<24} # {}\n", setting.name, setting.get(loaded.config),
                        ConfigSourceName(source));
  }
  return text;
}

void ConfigFlags::AddTo(CLI::App& app) {
  app.add_option("--config", file_,
                 "Read settings from this TOML file of `key = value` lines (or KVORUM_CONFIG)");
  for (const Setting& setting : Settings()) {
    const std::string name(setting.name);
    const std::string help = fmt::format("{} [{}]", setting.help, setting.get(ServerConfig{}));
    if (setting.is_switch) {
      app.add_flag("--" + name, switches_[name], help);
      continue;
    }
    app.add_option_function<std::string>(
        "--" + name, [this, name](const std::string& value) { values_[name] = value; }, help);
  }
}

absl::StatusOr<LoadedConfig> ConfigFlags::Load(const IsFormatted& is_formatted) const {
  ConfigInputs inputs;
  inputs.is_formatted = is_formatted;
  inputs.flags = values_;
  for (const auto& [name, value] : switches_) {
    if (!value.empty()) {
      inputs.flags[name] = value;
    }
  }
  inputs.environment = ReadEnvironment();
  inputs.file_name = file_;
  if (const auto variable = inputs.environment.find(kFileVariable);
      inputs.file_name.empty() && variable != inputs.environment.end()) {
    inputs.file_name = variable->second;
  }
  if (::access(inputs.file_name.c_str(), F_OK) != 0) {
    inputs.file_name = std::string(Unquote(inputs.file_name));
  }
  if (!inputs.file_name.empty()) {
    KVORUM_ASSIGN_OR_RETURN(inputs.file_text, ReadConfigFile(inputs.file_name));
  }
  return MergeConfig(inputs);
}

}  // namespace kvorum
