#pragma once

#include <map>

#include "server/config/config_loader.h"
#include "server/config/settings.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Checks a settings file. An empty string represents a setting without a value.
inline std::string SettingsFileFault(std::string_view bytes) {
  using Values = std::map<std::string_view, std::string>;
  const auto decode = [](std::string_view text) -> absl::StatusOr<Values> {
    const absl::StatusOr<LoadedConfig> loaded =
        MergeConfig({.file_name = "kvorumd.toml", .file_text = std::string(text)});
    if (!loaded.ok()) {
      return loaded.status();
    }
    Values values;
    for (const Setting& setting : Settings()) {
      values[setting.name] = setting.get(loaded->config);
    }
    return values;
  };
  const auto encode = [](const Values& values) {
    std::string text;
    for (const auto& [name, value] : values) {
      if (value.empty()) {
        continue;
      }
      text += fmt::format("{} = \"", name);
      for (const char c : value) {
        const bool is_plain =
            static_cast<unsigned char>(c) >= ' ' && c != '"' && c != '\\' && c != '\x7f';
        text += is_plain ? std::string(1, c) : fmt::format("\\u{:04x}", static_cast<int>(c));
      }
      text += "\"\n";
    }
    return text;
  };
  return RoundTripFault(bytes, decode, encode);
}

}  // namespace kvorum::fuzz
