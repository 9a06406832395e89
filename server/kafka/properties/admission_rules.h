#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/config/security_settings.h"
#include "server/kafka/properties/controller_file.h"
#include "server/metadata/configs/configs_image.h"

namespace kvorum::kafka {

// The rules of the controller listener that come from stored configs and Java's options too.
struct AdmissionRules {
  AddressRules addresses;
  std::optional<tls::Stores> stores;       // set if stored configs replace those of the file
  std::optional<int64_t> max_connections;  // of the listener's own key in the file
  // Each describes a rule that Kvorum cannot enforce, and its remedy.
  std::vector<std::string> file_problems;
  std::vector<std::string> stored_problems;
};

// Returns the stored configs that can decide whom this controller admits. They include secrets.
Properties StoredAdmissionConfigs(const ControllerFile& file, const ConfigsImage& configs);

// Returns the listener's stores after the stored configs, whose variables the file's providers
// resolve. It opens no store. REQUIRES: the listener has TLS.
absl::StatusOr<tls::Stores> MergedStoresOf(const ControllerFile& file, const Properties& stored);

// Stored configs take precedence over the file.
AdmissionRules AdmissionRulesOf(const ControllerFile& file, const Properties& stored);

}  // namespace kvorum::kafka
