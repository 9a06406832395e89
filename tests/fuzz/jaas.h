#pragma once

#include <string>
#include <string_view>

#include "server/kafka/properties/jaas.h"

namespace kvorum::fuzz {

// Checks that the text of one login module means the same inside a JAAS file.
inline std::string JaasFault(std::string_view bytes) {
  const auto file = kafka::ParseJaasFile(bytes);
  if (!file.ok() && file.status().message().empty()) {
    return "refused without a cause";
  }
  const auto module = kafka::ParseJaasModule(bytes);
  const auto wrapped = kafka::ParseJaasFile("Section {\n" + std::string(bytes) + "\n};");
  if (!module.ok() || !wrapped.ok()) {
    return "";
  }
  const auto& modules = wrapped->begin()->second;
  const bool is_same = modules.size() == 1 && modules[0].class_name == module->class_name &&
                       modules[0].options == module->options;
  return is_same ? "" : "a module means something else in a file";
}

}  // namespace kvorum::fuzz
