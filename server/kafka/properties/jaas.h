#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

// Parses Java's login configuration (JAAS). No error quotes the text, which holds passwords.
namespace kvorum::kafka {

struct JaasModule {
  std::string class_name;
  std::map<std::string, std::string, std::less<>> options;
};
using JaasSections = std::map<std::string, std::vector<JaasModule>, std::less<>>;

// Parses the value of sasl.jaas.config, which has exactly one module.
absl::StatusOr<JaasModule> ParseJaasModule(std::string_view text);

// Parses a JAAS file.
absl::StatusOr<JaasSections> ParseJaasFile(std::string_view text);

}  // namespace kvorum::kafka
